// Decides how to restart the nodes of a local cluster without losing keys, and how to undo injected faults.
// `slotmesh cluster` applies this policy to its child processes, and the library to its embedded nodes.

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

  /** Otherwise a replica would resync from its master's files, which may be older than the replica's data. */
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
