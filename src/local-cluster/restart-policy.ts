// Decides how to restart the nodes of a local cluster without losing keys, and how to undo injected faults.
// `slotmesh cluster` applies this policy to its child processes, and the library to its embedded nodes.
//
// A stopped master restarts with old or no data from disk. If it were still the master then, its replica would
// resync from it and lose the newer data. So its restart waits until the replica has been promoted. The node's own
// check (cluster/failover/restart.ts) is not enough, because it covers neither Sentinel nor a replica that stays
// paused. A host has its own rule (admin/host/safe-start.ts), because a replica on another machine may be alive but
// unreachable.
import { type NodeView, viewOf } from "../admin/node-view.ts";
import { type CommandLink, tryQuery } from "../client/command-link.ts";
import { readInfo } from "../client/info.ts";
import type { Target } from "../client/resp-client.ts";
import { pollUntil } from "../io/time/polling.ts";
import { numberIn } from "../resp/info-fields.ts";

const POLL_INTERVAL_MS = 100;

/** Time allowed for a forced takeover to complete and for the other nodes to learn of it. */
const TAKEOVER_TIMEOUT_MS = 10_000;

/** The reason why a node must not restart after a wait for its failover has failed. */
export const NOT_PROMOTED = "its replica has the data but was not promoted";

/** The operations that the policy needs from the owner of the nodes. `Result` describes a finished restart. */
interface ManagedNodes<Node, Result> {
  all(): readonly Node[];
  /** True if the node has exited and nothing is about to restart it. */
  isStopped(node: Node): boolean;
  isPaused(node: Node): boolean;
  resume(node: Node): void;
  /** Removes all network faults. */
  healNetwork(): void;
  /**
   * Waits until a stopped master's replica has been promoted.
   * @returns undefined if the node may start, or otherwise the reason why it must not
   */
  untilReplaced(node: Node): Promise<string | undefined>;
  /** Starts a stopped node from its files. */
  start(node: Node): Promise<Result>;
  /** Saves a running node's keys, even if persistence is off, and restarts the node. */
  restartWithData(node: Node): Promise<Result>;
}

export class RestartPolicy<Node extends { readonly port: number }, Result = void> {
  constructor(private readonly nodes: ManagedNodes<Node, Result>) {}

  /** A running node keeps its keys. A stopped master waits until its replica, which has the keys, is promoted. */
  restart(node: Node): Promise<Result> {
    return this.nodes.isStopped(node) ? this.#startOnceReplaced(node) : this.nodes.restartWithData(node);
  }

  /** Removes network faults and resumes paused nodes, so that every running node can make progress. */
  releaseAll(): void {
    const { nodes } = this;
    nodes.healNetwork();
    for (const node of nodes.all()) if (nodes.isPaused(node)) nodes.resume(node);
  }

  /** Undoes all faults. Resolves when all nodes run, which may be before the cluster is healthy. */
  async heal(): Promise<void> {
    this.releaseAll();
    const stopped = this.nodes.all().filter((node) => this.nodes.isStopped(node));
    await Promise.all(stopped.map((node) => this.#startOnceReplaced(node)));
  }

  async #startOnceReplaced(node: Node): Promise<Result> {
    const { nodes } = this;
    // A paused replica is marked as failed, so `untilReplaced` does not wait for it, although it has the keys.
    const paused = nodes.all().find((each) => nodes.isPaused(each));
    if (paused !== undefined)
      throw new Error(
        `resume ${paused.port} before you restart ${node.port}: a paused node may have the only copy of its keys`,
      );
    const reason = await nodes.untilReplaced(node);
    if (reason !== undefined) throw new Error(`node ${node.port} is not restarted, because ${reason}`);
    return await nodes.start(node);
  }
}

/** Polls whether a stopped master has been replaced. Returns false after the timeout. */
export const untilMayRestart = async (
  isReplaced: () => Promise<boolean>,
  timeoutMs: number,
): Promise<boolean> => (await pollUntil(isReplaced, { intervalMs: POLL_INTERVAL_MS, timeoutMs })) ?? false;

/**
 * Waits until no failover is pending for the node on `port`. The automatic failover may not happen in time,
 * for example because too few masters are alive to vote. In that case, sends CLUSTER FAILOVER TAKEOVER to the
 * replica with the highest replication offset.
 * @param others returns the running nodes to query; an empty list ends the wait
 * @param timeoutMs the time allowed for the automatic failover
 * @returns false if a replica has the node's data but was not promoted; the node must not restart then
 */
export async function untilTakenOver(
  port: number,
  others: () => readonly Target[],
  timeoutMs: number,
): Promise<boolean> {
  if (await isTakenOver(port, others, timeoutMs)) return true;
  await forceTakeover(port, others());
  return await isTakenOver(port, others, TAKEOVER_TIMEOUT_MS);
}

async function isTakenOver(
  port: number,
  others: () => readonly Target[],
  timeoutMs: number,
): Promise<boolean> {
  const isSettled = async (): Promise<boolean> => {
    const views = await Promise.all(others().map((target) => tryQuery(target, viewOf)));
    const received = views.filter((view) => view !== undefined);
    return (
      views.length === 0 || (received.length > 0 && !received.some((view) => awaitsTakeover(view, port)))
    );
  };
  return await untilMayRestart(isSettled, timeoutMs);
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
  return numberIn(await readInfo(link, "replication"), "slave_repl_offset");
}

/** Returns true if the node on `port` still owns slots and has a replica that is not marked as failed. */
export function awaitsTakeover({ nodes }: NodeView, port: number): boolean {
  const node = nodes.find((each) => each.port === port);
  if (node === undefined || node.slots.length === 0) return false;
  return nodes.some(({ masterId, flags }) => masterId === node.id && !flags.has("fail"));
}
