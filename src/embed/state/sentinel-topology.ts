// The topology of a Sentinel set. A reset restarts the servers in their initial roles, and then the sentinels with
// the configuration files that they had saved when the set became ready.
import { ALL_SLOTS } from "../../admin/node-view.ts";
import { bytesOf } from "../../base/byte-text.ts";
import { readByteText, replaceFile } from "../../io/disk.ts";
import { writeLines } from "../../sentinel/configuration.ts";
import type { Master } from "../../sentinel/instance.ts";
import { isConnected } from "../../sentinel/link.ts";
import type { SentinelState } from "../../sentinel/state.ts";
import { currentMasterOf, type WatchedShard } from "../deployment.ts";
import type { EmbeddedNode } from "../nodes/node.ts";
import {
  createCatchUpCheck,
  firstUnmet,
  untilMet,
  READY_TIMEOUT_MS,
  type UnmetCondition,
} from "../nodes/readiness.ts";
import type { EmbeddedShard, Topology } from "./topology.ts";

/** The lines of a sentinel's file that describe the topology. The other lines are setup. */
const TOPOLOGY_LINE = /^(known-|config-epoch|leader-epoch|current-epoch)/;

const MAX_ATTEMPTS = 5;

/** The sentinels have started a failover during a reset. A stall of the process can cause that. */
class UnwantedFailover extends Error {
  constructor() {
    super("the sentinels keep starting failovers during the reset: raise downAfterMs");
  }
}

export class SentinelTopology implements Topology {
  readonly name = "Sentinel set";
  readonly nodes: readonly EmbeddedNode[];
  readonly #files: readonly { sentinel: EmbeddedNode; path: string; bytes: Uint8Array }[];
  readonly #initialEpoch: number;
  #roles = "";
  #setup = "";

  constructor(
    readonly sentinels: readonly EmbeddedNode[],
    private readonly watched: readonly WatchedShard[],
  ) {
    this.nodes = watched.flatMap(({ nodes }) => nodes);
    this.#initialEpoch = this.#epoch;
    this.#files = sentinels.map((sentinel) => {
      const path = sentinel.running.config.file!;
      return { sentinel, path, bytes: bytesOf(readByteText(path)) };
    });
  }

  async aroundReset(reset: () => Promise<void>): Promise<void> {
    for (let attempt = 1; ; attempt++) {
      try {
        await reset();
        break;
      } catch (error) {
        if (!(error instanceof UnwantedFailover) || attempt === MAX_ATTEMPTS) throw error;
      }
    }
    // A sentinel that was paused enters TILT mode, in which it would ignore the next test's failures.
    for (const { running } of this.sentinels) running.layers.sentinel!.endTilt();
  }

  isIntact(): boolean {
    const hasOwnWrites = ({ running }: EmbeddedNode): boolean =>
      running.replication.state.mayDifferFromStream;
    return (
      !this.nodes.some(hasOwnWrites) &&
      this.#checkNoFailover() === undefined &&
      this.#describeRoles() === this.#roles
    );
  }

  hasChangedSetup(): boolean {
    return this.#describeSetup() !== this.#setup;
  }

  /** The sentinels start last, so that their first INFO finds the replicas linked. The second is a second later. */
  async startAgain(): Promise<void> {
    const restart = (node: EmbeddedNode): Promise<void> =>
      node.restartAfter(() => node.files.removeMaintainedData());
    await Promise.all(this.watched.map(({ nodes }) => restart(nodes[0]!)));
    await Promise.all(this.watched.flatMap(({ nodes }) => nodes.slice(1).map(restart)));
    await untilMet(this.#createSyncCheck(), READY_TIMEOUT_MS, "the replicas did not sync in time");
    // One at a time: creating all at once could block the thread for longer than `downAfterMs`.
    for (const { sentinel, path, bytes } of this.#files)
      await sentinel.restartAfter(() => replaceFile(path, bytes, false));
    // A sentinel that has tried to connect before its peers were listening would wait a second before it retries.
    for (const sentinel of this.sentinels)
      for (const { link } of stateOf(sentinel).instances()) link.lastConnectAttemptAtMs = 0;
  }

  createReadyCheck(): () => UnmetCondition {
    const checkSync = this.#createSyncCheck();
    return () => {
      if (this.#epoch > this.#initialEpoch) throw new UnwantedFailover();
      return checkSync() ?? firstUnmet(this.sentinels, (sentinel) => this.#checkView(sentinel));
    };
  }

  markInitial(): void {
    this.#roles = this.#describeRoles();
    this.#setup = this.#describeSetup();
  }

  shards(): readonly EmbeddedShard[] | string {
    const failover = this.#checkNoFailover();
    if (failover !== undefined) return failover;
    return this.watched.map((shard, keyspace) => {
      const master = currentMasterOf(this.sentinels, shard);
      if (!master.isRunning)
        throw new Error(
          `the master on port ${master.port} is not running: restart it, or wait for a failover`,
        );
      const replicas = shard.nodes.filter(
        (node) => node.isRunning && node.running.config.value("replicaof")?.port === master.port,
      );
      return { master, replicas, keyspace, slots: [ALL_SLOTS] };
    });
  }

  /** Increases with each attempt at a failover. */
  get #epoch(): number {
    return Math.max(...this.sentinels.map((sentinel) => stateOf(sentinel).currentEpoch));
  }

  #createSyncCheck(): () => UnmetCondition {
    return createCatchUpCheck(
      this.watched.map(({ nodes }) => ({ master: nodes[0]!, replicas: nodes.slice(1) })),
    );
  }

  /** Checks that a sentinel sees the initial masters, and all nodes as healthy. */
  #checkView(sentinel: EmbeddedNode): UnmetCondition {
    return firstUnmet(this.watched, ({ name, nodes }) => {
      const master = stateOf(sentinel).masters.get(name);
      const isReady =
        master?.address.port === nodes[0]!.port &&
        master.replicas.size >= nodes.length - 1 &&
        master.sentinels.size >= this.sentinels.length - 1 &&
        isHealthy(master);
      return isReady ? undefined : `sentinel ${sentinel.port} does not see all nodes of ${name} as healthy`;
    });
  }

  #checkNoFailover(): UnmetCondition {
    const masters = this.sentinels.flatMap((each) =>
      each.isRunning ? [...stateOf(each).masters.values()] : [],
    );
    const changing = masters.find(({ failover }) => failover.phase !== "none");
    return changing && `a failover of ${changing.name} is in progress`;
  }

  /** Serializes the master of each server, and the instances and epochs that each sentinel knows. */
  #describeRoles(): string {
    const views = this.sentinels
      .map(stateOf)
      .map((state) => [
        Array.from(state.masters.values(), ({ name, address }) => [name, address]),
        linesOf(state).filter((line) => TOPOLOGY_LINE.test(line)),
      ]);
    return JSON.stringify([this.nodes.map(({ running }) => running.config.text("replicaof")), views]);
  }

  /** Serializes what SENTINEL SET, CONFIG SET, DEBUG and SIMULATE-FAILURE and ACL SETUSER change on a sentinel. */
  #describeSetup(): string {
    return JSON.stringify(
      this.sentinels.map((sentinel) => {
        const state = stateOf(sentinel);
        const users = sentinel.running.layers.access.acl.users.all();
        const rules = users.map((user) => [user.name, user.rules.describe()]);
        return [linesOf(state), state.timings, [...state.crashes], rules];
      }),
    );
  }
}

const stateOf = ({ running }: EmbeddedNode): SentinelState => running.layers.sentinel!.state;

/** Sorted, because the order of the instances is that of their discovery. */
const linesOf = (state: SentinelState): readonly string[] =>
  writeLines(state)
    .map((words) => words.join(" "))
    .toSorted();

function isHealthy(master: Master): boolean {
  const replicas = [...master.replicas.values()];
  return (
    [master, ...replicas, ...master.sentinels.values()].every((each) => !each.isDown && isConnected(each)) &&
    master.infoAtMs > 0 &&
    replicas.every(({ isLinkedToMaster }) => isLinkedToMaster)
  );
}
