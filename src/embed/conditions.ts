// Evaluates the conditions that `cluster.until()` can wait for, by reading the state of the embedded nodes
// directly. Each check returns a description of what is still unmet, or undefined if the condition is met.
import { bitmapsEqual, isSubset } from "../base/slot-bitmap.ts";
import type { NodeId } from "../cluster/bus/message.ts";
import { dependsOnReplica } from "../cluster/failover/in-sync/joining.ts";
import { type ClusterNode, isReplica, isSuspectedOrFailed } from "../cluster/node.ts";
import type { ClusterCondition } from "./api.ts";
import type { EmbeddedNode } from "./nodes/node.ts";
import { type UnmetCondition, checkNodeHealth } from "./nodes/readiness.ts";

export class Conditions {
  /**
   * The nodes that were replicas at the last call of `forgetFailovers`. If one of them owns slots, a failover
   * has happened since.
   */
  #replicas: ReadonlySet<NodeId> = new Set();

  /** @param nodes returns the cluster's current nodes */
  constructor(private readonly nodes: () => readonly EmbeddedNode[]) {
    this.forgetFailovers();
  }

  /** Records the current roles, so that earlier failovers no longer satisfy "failed over". */
  forgetFailovers(): void {
    const all = this.nodes().map(({ cluster }) => cluster.state.myself);
    const replicas = all.filter((node) => isReplica(node) || all.some((other) => hasReplaced(other, node)));
    this.#replicas = new Set(replicas.map(({ id }) => id));
  }

  /** Returns a function that checks the condition each time it is called. */
  createCheck(condition: ClusterCondition): () => UnmetCondition {
    switch (condition) {
      case "ok":
        return this.#createOkCheck();
      case "failed over":
        return () => this.#checkFailedOver();
      case "resharded":
        return () => this.checkResharded();
    }
  }

  /**
   * Creates the check for "ok". First, all running nodes must be healthy and agree about the topology. Then
   * each replica must reach the replication offset that its master had at that moment.
   */
  #createOkCheck(): () => UnmetCondition {
    let targetOffsets: ReadonlyMap<NodeId, number> | undefined;
    return () => {
      const unmet = this.#checkAgreement();
      if (unmet === undefined) targetOffsets ??= this.#offsets();
      else targetOffsets = undefined;
      return unmet ?? this.#checkReplicaOffsets(targetOffsets!);
    };
  }

  #checkFailedOver(): UnmetCondition {
    const promoted = this.#running.find(
      ({ cluster: { id, state } }) => this.#replicas.has(id) && state.myself.slotCount > 0,
    );
    return promoted === undefined ? "no replica has been promoted" : this.checkPromotionKnown(promoted);
  }

  /**
   * Checks every node that the promoted replica can reach. Each such node must be in the `ok` state and must
   * know the promoted replica's new role and slots.
   */
  checkPromotionKnown(promoted: EmbeddedNode): UnmetCondition {
    if (dependsOnReplica(promoted.cluster.state))
      return `port ${promoted.port} could not continue without its former master yet`;
    const outdated = this.#running.find((node) => {
      const { id, state } = node.cluster;
      const seen = promoted.cluster.state.nodes.get(id);
      const isReached = seen !== undefined && !isSuspectedOrFailed(seen);
      return isReached && !(state.ok && agree(node, promoted));
    });
    return (
      outdated &&
      `port ${outdated.port} does not accept port ${promoted.port} as a master yet, or reports cluster_state:fail`
    );
  }

  /** Checks that no slot is being migrated and that all nodes agree about slot ownership. */
  checkResharded(): UnmetCondition {
    return this.checkNoMigration() ?? this.#checkAgreement();
  }

  checkNoMigration(): UnmetCondition {
    const busy = this.#running.find(({ cluster, running }) => {
      const { importing, leaving, migrating } = cluster.state.slots;
      const isOpen = importing.size + leaving.size + migrating.size > 0;
      const { slotMigrations } = running.layers.migration;
      return isOpen || slotMigrations.jobs.some(({ endedAtMs }) => endedAtMs === undefined);
    });
    return busy && `port ${busy.port} is still importing or exporting slots`;
  }

  get #running(): readonly EmbeddedNode[] {
    return this.nodes().filter(({ isRunning }) => isRunning);
  }

  #checkAgreement(): UnmetCondition {
    const running = this.#running;
    if (running.length === 0) return "no node is running";
    const stopped = this.nodes().filter((node) => !running.includes(node));
    const ids = new Set(stopped.map(({ cluster }) => cluster.id));
    for (const node of running) {
      const unmet = checkNodeHealth(node, ids);
      if (unmet !== undefined) return unmet;
      const other = running.find((each) => !agree(each, node));
      if (other !== undefined)
        return `port ${other.port} has an outdated view of the role or slots of port ${node.port}`;
    }
    return undefined;
  }

  #offsets(): ReadonlyMap<NodeId, number> {
    return new Map(
      this.#running.map(({ cluster, running }) => [cluster.id, running.replication.replica.electionOffset]),
    );
  }

  #checkReplicaOffsets(targetOffsets: ReadonlyMap<NodeId, number>): UnmetCondition {
    const offsets = this.#offsets();
    const lagging = this.#running.find(({ cluster: { id, state } }) => {
      const { masterId } = state.myself;
      return masterId !== null && offsets.get(id)! < (targetOffsets.get(masterId) ?? 0);
    });
    return lagging && `port ${lagging.port} has not caught up with its master`;
  }
}

/**
 * Returns true if the first node's view of the second node's master and slots matches the second node's own
 * view.
 */
function agree({ cluster }: EmbeddedNode, { cluster: other }: EmbeddedNode): boolean {
  const { myself } = other.state;
  const seen = cluster.state.nodes.get(myself.id);
  return seen !== undefined && seen.masterId === myself.masterId && bitmapsEqual(seen.slots, myself.slots);
}

/**
 * Returns true if `promoted` has taken over the slots of `node`. `node` still claims these slots, because it
 * is stopped or has not learned of the failover.
 */
const hasReplaced = (promoted: ClusterNode, node: ClusterNode): boolean =>
  node.slotCount > 0 && promoted.configEpoch > node.configEpoch && isSubset(node.slots, promoted.slots);
