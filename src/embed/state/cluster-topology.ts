// The topology of an embedded cluster. A reset restarts the nodes with their initial nodes.conf.
import { bitmapOf, isSubset, slotRanges, slotsIn } from "../../base/slot-bitmap.ts";
import { isReplica } from "../../cluster/node.ts";
import { removeDirectory } from "../../io/disk.ts";
import type { SlotRange } from "../api.ts";
import type { Conditions } from "../conditions.ts";
import type { EmbeddedNode } from "../nodes/node.ts";
import type { UnmetCondition } from "../nodes/readiness.ts";
import type { EmbeddedShard, Topology } from "./topology.ts";

export class ClusterTopology implements Topology {
  readonly name = "cluster";
  /** The nodes.conf of each initial node. */
  readonly #nodesConfs: ReadonlyMap<EmbeddedNode, string>;
  #views = "";
  #epochs = "";

  /**
   * @param members the cluster's own member array, not a copy; a reset removes the nodes that were added
   * after startup
   */
  constructor(
    private readonly members: { readonly node: EmbeddedNode }[],
    private readonly conditions: Conditions,
    readonly isPartitioned: (from: EmbeddedNode, to: EmbeddedNode) => boolean,
    readonly aroundReset: (reset: () => Promise<void>, keepsSetup: boolean) => Promise<void>,
  ) {
    this.#nodesConfs = new Map(members.map(({ node }) => [node, node.cluster.nodesConf]));
  }

  get nodes(): readonly EmbeddedNode[] {
    return this.members.map(({ node }) => node);
  }

  isIntact(): boolean {
    return this.conditions.checkNoMigration() === undefined && this.#describeViews() === this.#views;
  }

  hasChangedSetup(): boolean {
    return this.#describeEpochs() !== this.#epochs;
  }

  async startAgain(): Promise<void> {
    for (const { node } of this.members.splice(this.#nodesConfs.size)) {
      await node.stopPermanently();
      removeDirectory(node.dir);
    }
    await Promise.all(
      Array.from(this.#nodesConfs, ([node, nodesConf]) =>
        node.restartAfter(() => {
          node.files.removeMaintainedData();
          node.cluster.rewind(nodesConf);
        }),
      ),
    );
  }

  createReadyCheck(): () => UnmetCondition {
    return this.conditions.createCheck("ok");
  }

  markInitial(): void {
    this.#views = this.#describeViews();
    this.#epochs = this.#describeEpochs();
  }

  shards(): readonly EmbeddedShard[] | string {
    const running = this.nodes.filter(({ isRunning }) => isRunning);
    const recovering = running.find(({ isRecovering }) => isRecovering);
    if (recovering !== undefined) return `port ${recovering.port} is recovering from a restart`;
    const shards = running
      .filter(({ cluster }) => cluster.isMaster)
      .map((master) => ({
        master,
        replicas: running.filter(({ cluster }) => cluster.state.myself.masterId === master.cluster.id),
        keyspace: 0,
        slots: slotRanges(master.cluster.state.myself.slots),
      }));
    const ranges = shards.flatMap(({ slots }) => slots).toSorted((a, b) => a.start - b.start);
    this.#requireOwnersRunning(ranges);
    const disputed = ranges.find(({ start }, i) => i > 0 && start <= ranges[i - 1]!.end);
    if (disputed !== undefined) return `two masters claim slot ${disputed.start}`;
    return this.conditions.checkNoMigration() ?? shards;
  }

  /** @param served the slots of the running masters */
  #requireOwnersRunning(served: readonly SlotRange[]): void {
    const stopped = this.nodes.filter(({ isRunning }) => !isRunning);
    if (stopped.length === 0) return;
    const slots = bitmapOf(slotsIn(served));
    const owner = stopped.find(({ cluster }) => !isSubset(cluster.state.myself.slots, slots));
    if (owner !== undefined)
      throw new Error(`the master on port ${owner.port} is not running: restart it, or wait for a failover`);
  }

  #describeViews(): string {
    return this.nodes.map(describeView).join("\n");
  }

  #describeEpochs(): string {
    return this.nodes.map(describeEpoch).join();
  }
}

/** Serializes a node's view of its cluster for comparison: the known nodes with their masters and slots. */
export function describeView({ cluster: { state } }: EmbeddedNode): string {
  const known = [...state.nodes.values()].map(({ id, masterId, slots }) =>
    JSON.stringify([id, masterId, slotRanges(slots)]),
  );
  return [state.solo, ...known.toSorted()].join();
}

/** Serializes a master's own configEpoch for comparison. */
export function describeEpoch({ cluster: { state } }: EmbeddedNode): string {
  return isReplica(state.myself) ? "" : String(state.myself.configEpoch);
}
