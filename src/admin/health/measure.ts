// Measures the health of a running node. No answer is remembered.
import type { Address } from "../../client/address.ts";
import { errorReplyOf } from "../../client/errors.ts";
import { readInfo, type Requester } from "../../client/info.ts";
import type { Ask } from "../../client/link-pool.ts";
import { pause, processMs } from "../../io/clock.ts";
import { reasonOf } from "../../io/reason.ts";
import type { Info } from "../../resp/info-fields.ts";
import { type Health, healthOf, isInSync, STOPPED_BY_SAVE } from "./health.ts";

/** A replica lags if it needs longer than this to reach the offset that its master had. */
export const MAX_LAG_MS = 1000;
const POLL_INTERVAL_MS = 50;

const isCatchingUp = ({ problem }: Health): boolean =>
  problem?.kind === "lagging" || problem?.kind === "unlisted";

/** INFO does not show whether a failed save stops writes. PING is then refused like a write. */
export async function readHealthInfo(node: Requester): Promise<Info> {
  const info = await readInfo(node);
  if (info.get("rdb_last_bgsave_status") !== "err") return info;
  const reply = await node.ask("PING").catch(errorReplyOf);
  return String(reply).startsWith("MISCONF ") ? new Map(info).set(STOPPED_BY_SAVE, "1") : info;
}

/**
 * Gives a replica `MAX_LAG_MS` to reach its master's offset, and its in-sync list. A single comparison of the offsets
 * would mistake a busy shard for a lagging one.
 * @param readNode reads the replica's INFO again
 */
export async function measureHealth(
  node: Info,
  master: Info | undefined,
  readNode: () => Promise<Info>,
): Promise<Health> {
  const deadlineMs = processMs() + MAX_LAG_MS;
  let health = healthOf(node, master);
  for (let polls = 0, isLast = false; isCatchingUp(health) && !isLast; polls++) {
    if (polls > 0) await pause(POLL_INTERVAL_MS);
    isLast = processMs() >= deadlineMs;
    health = healthOf(await readNode(), master);
  }
  return health;
}

/** Finds a replica's master through the replica's INFO. Rejects if the node does not answer. */
export async function healthAt(ask: Ask, address: Address): Promise<Health> {
  const read = (at: Address): Promise<Info> => readHealthInfo({ ask: (...request) => ask(at, ...request) });
  const node = await read(address);
  const alone = healthOf(node);
  if (!isInSync(alone) || node.get("role") === "master") return alone;
  let master: Info;
  try {
    master = await read({ host: node.get("master_host")!, port: Number(node.get("master_port")) });
  } catch (error) {
    const text = `has a master that does not answer: ${reasonOf(error)}`;
    return { problem: { kind: "disconnected", text }, lagBytes: undefined };
  }
  return await measureHealth(node, master, () => read(address));
}
