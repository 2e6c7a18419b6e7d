// A node of the simulated cluster: the production state machine and bus, plus what they read from the
// server around them (disk, key counts, replication status and clock).
import type { ClusterBus } from "../../src/cluster/bus/bus.ts";
import type { BusMessage, NodeId } from "../../src/cluster/bus/message.ts";
import type { ClusterMachine } from "../../src/cluster/machine.ts";
import type { NodesConf } from "../../src/cluster/nodes-conf.ts";
import type { ClusterState } from "../../src/cluster/state.ts";
import { NO_EPOCH } from "../../src/log/position.ts";
import { Subscribers } from "./subscribers.ts";
import type { SimConnection } from "./network.ts";

export class SimNode {
  machine!: ClusterMachine;
  bus!: ClusterBus;
  running = false;
  /** Contents of nodes.conf. It survives a process crash. */
  disk = "";
  /** Contents of nodes.conf as of the last fsync. It survives a power failure. */
  syncedDisk = "";
  /** Cache of the parsed `syncedDisk`. */
  parsed: { readonly text: string; readonly conf: NodesConf } | undefined;
  /**
   * The bus messages from the state machine's last step. They stay here until invariants.ts has checked them.
   */
  readonly outgoing: BusMessage[] = [];
  /**
   * The currentEpoch after the state machine's last step, kept to check that the epoch never decreases. A
   * restart resets this field.
   */
  epochSeen = 0;
  /**
   * Summary of the node's epoch and slots at the last invariant check. invariants.ts uses the summary to
   * detect changes.
   */
  claim = "";
  /** True if the cluster state has changes that are not yet saved and fsynced. */
  unsaved = false;
  /** True if writes to the disk fail. Existing contents remain. */
  diskFull = false;
  clockShiftMs = 0;
  /** Maximum random delay added to each incoming bus message and each tick. */
  lagMs = 0;
  /**
   * False to act like a redis-server, which supports only Redis's bus format and has no in-sync list. A change applies
   * at the next start.
   */
  supportsCompact = true;
  /** The number of keys in each slot that has any. Tests set the numbers, and they survive a crash. */
  readonly keys = new Map<number, number>();
  readonly connections = new Set<SimConnection>();
  incarnation = 0;
  /** Events queued while the node is paused. Undefined if it is not paused. */
  pausedEvents: (() => void)[] | undefined;
  /** The replication offset. Tests set it on a master. */
  offset = 0;
  /** The epoch of the data's position. Like the offset, it survives a crash. */
  dataEpoch = NO_EPOCH;
  /** Undefined from a change of shard until the first sync. */
  session: string | undefined;
  #sessionCount = 0;
  /** Master: the latest acknowledgement on each replication link, by the replica's ID. */
  readonly acks = new Map<NodeId, { readonly node: SimNode; readonly atMs: number }>();
  following: NodeId | undefined;
  /** The link to the master. Connecting takes one tick. */
  link: "down" | "connecting" | "up" = "down";
  /**
   * Name of the master from which this node's dataset was originally replicated, or this node's own name.
   * Nodes with the same origin share a replication history, although their offsets may differ.
   */
  origin: string;
  /**
   * Until this virtual time, the invariants allow the node to be promoted without its master's data. FAILOVER
   * FORCE and TAKEOVER set the time.
   */
  forcedUntilMs = -1;
  /** When the replication link was last up. Undefined if it has not been up since the process started. */
  masterSeenAtMs: number | undefined;
  writesPaused = false;
  /**
   * Milliseconds added to the reported time since the last contact with the master. Tests set this field to
   * make a replica's data look old.
   */
  staleMs = 0;
  /** True if the replica receives nothing from its master. Tests set it to simulate lag. */
  stuck = false;
  readonly log: string[] = [];
  readonly subscribers = new Subscribers();

  constructor(
    readonly name: string,
    public ip: string,
    public port: number,
  ) {
    this.origin = name;
  }

  beginSession(): void {
    this.session = (++this.#sessionCount).toString(16);
  }

  syncFrom({ offset, dataEpoch, origin }: SimNode): void {
    [this.offset, this.dataEpoch, this.origin] = [offset, dataEpoch, origin];
    if (this.session === undefined) this.beginSession();
  }

  get state(): Readonly<ClusterState> {
    return this.machine.state;
  }

  get id(): NodeId {
    return this.machine.state.myself.id;
  }

  /** True if the node is running and not paused. */
  get isResponsive(): boolean {
    return this.running && this.pausedEvents === undefined;
  }
}
