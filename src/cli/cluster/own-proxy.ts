// Starts the proxy of `slotmesh cluster --proxy-port`. It is the proxy of `slotmesh host`, with a log file.
import { type Address, addressText } from "../../client/address.ts";
import { LinkPool } from "../../client/link-pool.ts";
import { commandTable } from "../../commands/families.ts";
import type { Config } from "../../config/config.ts";
import { configuredUsers } from "../../config/users.ts";
import { absolute } from "../../io/disk.ts";
import { printError } from "../../io/process.ts";
import { hostOfListener } from "../../io/serving/addresses.ts";
import { addressOf } from "../../io/serving/listen.ts";
import { StartError } from "../../io/serving/start-error.ts";
import { pollUntil } from "../../io/time/polling.ts";
import { configOf, requireUnrestricted } from "./access.ts";
import { ProxyProcess } from "./proxy-process.ts";
import type { ClusterPlan } from "./cluster-plan.ts";
import type { Member } from "./formation.ts";

const START_WAIT = { intervalMs: 10, timeoutMs: 30_000 };
const REPLY_TIMEOUT_MS = 2000;

export interface OwnProxy {
  readonly endpoint: { readonly url: string; readonly port: number };
  stop(): Promise<void>;
}

/** Resolves when the proxy listens, or when `isStopping` returns true. Rejects with a StartError. */
export async function startOwnProxy(
  { host, ports, tls, proxyPort }: ClusterPlan,
  dir: string,
  member: Member,
  isStopping: () => boolean,
): Promise<OwnProxy> {
  requireUnrestricted(member);
  const listen: Address = { host: listenHostOf(configOf(member)), port: proxyPort! };
  const nodes = ports.map((port) => ({ host, port }));
  const pool = new LinkPool(() => member.target(), REPLY_TIMEOUT_MS);
  const logPath = absolute("proxy.log", dir);
  const log = { notice: () => {}, warn: (text: string) => printError(`${text} Its log: ${logPath}\n`) };
  const proxy = new ProxyProcess({ dir, listen, nodes, member, pool, log, logPath, onChange: () => {} });
  // The proxy has nothing to save.
  const stop = (): Promise<void> => proxy.stop("SIGKILL").finally(() => pool.close());
  proxy.start();
  await pollUntil(() => proxy.problem === undefined || isStopping(), START_WAIT);
  const { problem } = proxy;
  if (problem !== undefined && !isStopping()) {
    await stop();
    throw new StartError(`timed out waiting for port ${listen.port}: ${problem}`);
  }
  const address = addressText({ ...listen, host: hostOfListener(listen.host) });
  return { endpoint: { url: `${tls ? "rediss" : "redis"}://${address}`, port: listen.port }, stop };
}

/** The nodes see the proxy as a local client, so the proxy must not admit the clients that protected mode refuses. */
function listenHostOf(config: Config): string {
  const isProtected =
    config.flag("protected-mode") && configuredUsers(config, commandTable).default.rules.isPasswordless;
  return isProtected ? "127.0.0.1" : addressOf(config.text("bind").split(" ")[0]!);
}
