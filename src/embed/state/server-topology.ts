// The topology of a single server: its master if it is a replica, and in cluster mode its slots and peers.
import { ALL_SLOTS } from "../../admin/node-view.ts";
import { slotRanges } from "../../base/slot-bitmap.ts";
import { Conditions } from "../conditions.ts";
import type { EmbeddedNode } from "../nodes/node.ts";
import type { UnmetCondition } from "../nodes/readiness.ts";
import { describeEpoch, describeView } from "./cluster-topology.ts";
import type { EmbeddedShard, Topology } from "./topology.ts";

export class ServerTopology implements Topology {
  readonly name = "server";
  readonly nodes: readonly EmbeddedNode[];
  readonly hasForeignMaster: boolean;
  /** Undefined if cluster mode is off. */
  readonly #cluster: { readonly nodesConf: string; readonly conditions: Conditions } | undefined;
  #role = "";
  #epoch = "";

  constructor(
    private readonly node: EmbeddedNode,
    readonly aroundReset: (reset: () => Promise<void>) => Promise<void>,
  ) {
    const { cluster, layers } = node.running;
    this.nodes = [node];
    this.hasForeignMaster = layers.base.role.isReplica;
    this.#cluster = cluster && { nodesConf: cluster.nodesConf, conditions: new Conditions(() => this.nodes) };
  }

  isIntact(): boolean {
    const hasOwnWrites = this.hasForeignMaster && this.node.running.replication.state.mayDifferFromStream;
    const isMigrating = this.#cluster?.conditions.checkNoMigration() !== undefined;
    return !hasOwnWrites && !isMigrating && this.#describeRole() === this.#role;
  }

  hasChangedSetup(): boolean {
    return this.#describeEpoch() !== this.#epoch;
  }

  startAgain(): Promise<void> {
    const { node } = this;
    return node.restartAfter(() => {
      node.files.removeMaintainedData();
      if (this.#cluster !== undefined) node.cluster.rewind(this.#cluster.nodesConf);
    });
  }

  /** Like `startServer`, a reset waits neither for a master nor for peers, because they may be down. */
  createReadyCheck(): () => UnmetCondition {
    return () => undefined;
  }

  markInitial(): void {
    this.#role = this.#describeRole();
    this.#epoch = this.#describeEpoch();
  }

  shards(): readonly EmbeddedShard[] | string {
    const { cluster } = this.node.running;
    const hasOwnSlots = cluster !== undefined && cluster.isMaster && !cluster.state.solo;
    const slots = hasOwnSlots ? slotRanges(cluster.state.myself.slots) : [ALL_SLOTS];
    const shard = { master: this.node, replicas: [], keyspace: 0, slots };
    return this.#cluster?.conditions.checkNoMigration() ?? [shard];
  }

  #describeRole(): string {
    return this.#cluster === undefined ? this.node.running.config.text("replicaof") : describeView(this.node);
  }

  #describeEpoch(): string {
    return this.#cluster === undefined ? "" : describeEpoch(this.node);
  }
}
