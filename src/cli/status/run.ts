// Implements `slotmesh status`: prints the state of a running cluster, once or every second.
import { pause } from "../../io/clock.ts";
import { exit, exitAtEnd, print } from "../../io/process.ts";
import { onOutputClosed, replaceScreen } from "../../io/terminal.ts";
import { Flags, usageError } from "../command-line/flags.ts";
import { connectCluster, readEntry } from "../command-line/connection.ts";
import { StatusCollector } from "../../admin/status.ts";
import { statusJson, statusTable } from "./texts.ts";

/** Request timeout. A node that takes longer is shown as down. */
const REPLY_TIMEOUT_MS = 2000;
const REFRESH_MS = 1000;

/** @param args the arguments after `status`, as byte strings (one character per byte) */
export async function runStatus(args: readonly string[]): Promise<void> {
  const flags = new Flags("status", args);
  const [address, ...more] = flags.words;
  if (more.length > 0) throw usageError("status", "expected at most one address");
  const cluster = await connectCluster(await readEntry(flags, address), REPLY_TIMEOUT_MS);
  const collector = new StatusCollector(cluster);
  const [textOf, show] = flags.has("json") ? [statusJson, print] : [statusTable, replaceScreen];
  onOutputClosed(() => exit(0));
  while (flags.has("watch")) {
    show(textOf(await collector.collect()));
    await pause(REFRESH_MS);
  }
  const status = await collector.collect();
  print(textOf(status));
  cluster.close();
  exitAtEnd(status.isOk ? 0 : 1);
}
