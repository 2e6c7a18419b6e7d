// Decides how to restart the nodes of a local cluster without losing keys, and how to undo injected faults.
// `slotmesh cluster` applies this policy to its child processes, and the library to its embedded nodes.
//
// In a Sentinel set, a stopped master restarts with old or no data from disk. If it were still the master then, its
// replica would resync from it and lose the newer data. So its restart waits until the replica has been promoted. A
// cluster node starts at once, because a restarted master compares its data with that of its replicas before it serves.
import { pollUntil } from "../io/time/polling.ts";

const POLL_INTERVAL_MS = 100;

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
  hasSentinels(): boolean;
  /**
   * Waits until the sentinels have promoted a stopped master's replica.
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

  /** A running node keeps its keys. With sentinels, a stopped master waits until its replica is promoted. */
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
    if (!nodes.hasSentinels()) return await nodes.start(node);
    // The sentinels do not promote a paused replica, although it has the keys.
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
