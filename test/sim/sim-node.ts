// A node of the simulated cluster: the production state machine and bus, plus simulated versions of the
// server around them (disk, dataset, replication link and clock).
import type { ClusterBus } from "../../src/cluster/bus/bus.ts";
import type { BusMessage, NodeId } from "../../src/cluster/bus/message.ts";
import type { ClusterMachine } from "../../src/cluster/machine.ts";
import type { NodesConf } from "../../src/cluster/nodes-conf.ts";
import { SimKeys } from "./keys.ts";
import { Subscribers } from "./subscribers.ts";
import type { NodeMigrations } from "./atomic-migration/node-migrations.ts";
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
  /** False to support only Redis's bus format, like a redis-server. A change applies at the next start. */
  supportsCompact = true;
  /** The dataset. It survives a crash, as if every write were durable immediately. */
  readonly keys = new SimKeys();
  /** The staging database: keys of atomic slot imports in progress, invisible to clients. */
  readonly staged = new SimKeys();
  /**
   * Maps each slot that this shard is exporting, and that the migration target may soon own, to the ID of
   * that target. The master writes these entries to the replication stream, so its replicas have them too.
   */
  readonly leaving = new Map<number, NodeId>();
  /** All slots that this node has ever imported atomically. */
  readonly taken = new Set<number>();
  migrations!: NodeMigrations;
  readonly connections = new Set<SimConnection>();
  incarnation = 0;
  /** Events queued while the node is paused. Undefined if it is not paused. */
  pausedEvents: (() => void)[] | undefined;
  /** The replication offset. Each change counts as one byte. */
  offset = 0;
  following: NodeId | undefined;
  /** State of the full sync from the master. */
  fullSync: "none" | "inProgress" | "complete" = "none";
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
  /**
   * Incremented whenever the replication link closes. A replicated change is dropped on arrival if this
   * number has changed since the change was sent.
   */
  session = 0;
  /** Number of replicated changes in flight to this node. */
  changesInFlight = 0;
  /** Earliest arrival time of the next replicated change, which keeps the stream in order. */
  nextArrivalAtMs = 0;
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
  /** True if the replica missed a write while it was `stuck`. */
  missed = false;
  /** Keys that MIGRATE is transferring. Writes to them are postponed. */
  readonly sending = new Set<string>();
  readonly log: string[] = [];
  readonly subscribers = new Subscribers();

  constructor(
    readonly name: string,
    public ip: string,
    public port: number,
  ) {
    this.origin = name;
  }

  get id(): NodeId {
    return this.machine.state.myself.id;
  }

  /** True if the node is running and not paused. */
  get isResponsive(): boolean {
    return this.running && this.pausedEvents === undefined;
  }
}
