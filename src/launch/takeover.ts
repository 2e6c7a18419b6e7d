// Delays the restart of a crashed cluster master until its replica has been promoted. The crashed node
// restarts with old or no data from disk. If the node were still master at that point, its replica would
// resync from it and lose the newer data.
import { nowMs, pause } from "../io/clock.ts";
import { type CommandLink, tryQuery } from "../client/command-link.ts";
import type { Target } from "../client/resp-client.ts";
import { type NodeView, viewOf } from "../admin/node-view.ts";

const POLL_INTERVAL_MS = 100;

/** Time allowed for a forced takeover to complete and for the other nodes to learn of it. */
const TAKEOVER_TIMEOUT_MS = 10_000;

/** The reason why a node must not restart after `untilTakenOver` has returned false. */
export const NOT_PROMOTED = "its replica has the data but was not promoted";

/**
 * Waits until no failover is pending for the node on `port`. The automatic failover may not happen in time,
 * for example because too few masters are alive to vote. In that case, sends CLUSTER FAILOVER TAKEOVER to the
 * replica with the highest replication offset.
 * @param others returns the running nodes to query; an empty list ends the wait
 * @param untilMs deadline for the automatic failover, as Unix time in milliseconds
 * @returns false if a replica has the node's data but was not promoted; the node must not restart then
 */
export async function untilTakenOver(
  port: number,
  others: () => readonly Target[],
  untilMs: number,
): Promise<boolean> {
  if (await isTakenOver(port, others, untilMs)) return true;
  await forceTakeover(port, others());
  return await isTakenOver(port, others, nowMs() + TAKEOVER_TIMEOUT_MS);
}

async function isTakenOver(port: number, others: () => readonly Target[], untilMs: number): Promise<boolean> {
  while (nowMs() < untilMs) {
    const views = await Promise.all(others().map((target) => tryQuery(target, viewOf)));
    if (views.length === 0) return true;
    const received = views.filter((view) => view !== undefined);
    if (received.length > 0 && !received.some((view) => awaitsTakeover(view, port))) return true;
    await pause(POLL_INTERVAL_MS);
  }
  return false;
}

async function forceTakeover(port: number, others: readonly Target[]): Promise<void> {
  const offsets = await Promise.all(others.map((target) => tryQuery(target, (link) => offsetOf(link, port))));
  const maxOffset = Math.max(...offsets.map((offset) => offset ?? -1));
  const chosen = others[offsets.indexOf(maxOffset)];
  if (chosen !== undefined) await tryQuery(chosen, (link) => link.ask("CLUSTER", "FAILOVER", "TAKEOVER"));
}

/** Returns a node's replication offset if it is a replica of the node on `port`, otherwise undefined. */
async function offsetOf(link: CommandLink, port: number): Promise<number | undefined> {
  const { myself, nodes } = await viewOf(link);
  const master = nodes.find(({ id }) => id === myself.masterId);
  if (master?.port !== port) return undefined;
  return Number(/^slave_repl_offset:(\d+)/m.exec(await link.text("INFO", "replication"))?.[1] ?? 0);
}

/** Returns true if the node on `port` still owns slots and has a replica that is not marked as failed. */
export function awaitsTakeover({ nodes }: NodeView, port: number): boolean {
  const node = nodes.find((each) => each.port === port);
  if (node === undefined || node.slots.length === 0) return false;
  return nodes.some(({ masterId, flags }) => masterId === node.id && !flags.has("fail"));
}
