// Implements `slotmesh dashboard`: serves the dashboard for a running server, cluster or Sentinel set until Ctrl-C.
import { parseAddress } from "../../admin/live-cluster.ts";
import { textOrBytes, toUnicode } from "../../base/byte-text.ts";
import { Dashboard } from "../../dashboard/dashboard.ts";
import { type Credentials, discover } from "../../dashboard/polling/discovery.ts";
import { environmentBytes, exit, onSignal, print } from "../../io/process.ts";
import { readEntry, readServer } from "../command-line/connection.ts";
import { Flags, usageError } from "../command-line/flags.ts";
import { profileOf } from "../command-line/profile.ts";
import { isUrl } from "../command-line/server-url.ts";

/** @param args the arguments after `dashboard`, as byte strings (one character per byte) */
export async function runDashboard(args: readonly string[]): Promise<void> {
  const flags = new Flags("dashboard", args);
  const [address, ...more] = flags.words;
  if (more.some(isUrl)) throw usageError("dashboard", "only the first address may be a URL");
  const options = { port: readHttpPort(flags), canChange: flags.has("allow-changes") };
  const entry =
    address !== undefined && isUrl(address) ? readServer(flags, address) : await readEntry(flags, address);
  const deployment = await discover(entry, readSentinelCredentials(flags));
  const named = more.map((word) => parseAddress(toUnicode(word), entry.host));
  const trusted = [...named, ...(profileOf(flags)?.addresses ?? [])];
  const dashboard = await Dashboard.start({ ...deployment, trusted }, options);
  for (const signal of ["SIGINT", "SIGTERM"] as const)
    onSignal(signal, () => void dashboard.stop().then(() => exit(0)));
  const mode = options.canChange
    ? "changes are allowed"
    : "read-only; --allow-changes enables actions and writes";
  print(`dashboard: ${dashboard.url}\n${mode}   (Ctrl-C stops the dashboard)\n`);
}

function readHttpPort(flags: Flags): number {
  const text = flags.text("http-port") ?? "0";
  if (/^\d{1,5}$/.test(text) && Number(text) <= 65_535) return Number(text);
  throw usageError("dashboard", `--http-port must be a number from 0 to 65535, not ${text}`);
}

function readSentinelCredentials(flags: Flags): Credentials | undefined {
  const username = flags.text("sentinel-user");
  const password = textOrBytes(environmentBytes("SLOTMESH_SENTINEL_AUTH"));
  return username === undefined && password === "" ? undefined : { username, password };
}
