// A node of the simulated cluster: the machine, what a shell would hold around it, and what survives a crash.
import type { ClusterBus } from "../../src/cluster/bus/bus.ts";
import type { BusMessage, NodeId } from "../../src/cluster/bus/message.ts";
import type { ClusterMachine } from "../../src/cluster/machine.ts";
import type { NodesConf } from "../../src/cluster/nodes-conf.ts";
import { SimKeys } from "./keys.ts";
import { Listener } from "./listener.ts";
import type { NodeMoves } from "./whole-slots/node-moves.ts";
import type { SimConnection } from "./wires.ts";

export class SimNode {
  machine!: ClusterMachine;
  bus!: ClusterBus;
  running = false;
  /** What its files say. */
  disk = "";
  /** What they say should the whole machine die. */
  syncedDisk = "";
  /** The same, read. */
  parsed: { readonly text: string; readonly conf: NodesConf } | undefined;
  /** What its last step sends. */
  readonly speaking: BusMessage[] = [];
  /** Its currentEpoch after its last step, since it started. */
  epochSeen = 0;
  /** What it said last of its epoch and its slots, in short. */
  claim = "";
  /** Its disk lags behind. */
  unsaved = false;
  /** Nothing can be written to its disk; what is on it stays. */
  diskFull = false;
  clockShiftMs = 0;
  /** What it hears comes late by up to so much, and so does each of its ticks. */
  lagMs = 0;
  /** From its next start on; false = it knows Redis's format alone. */
  speaksCompact = true;
  /** Its data set, which a crash leaves as it is: every change is on disk at once. */
  readonly keys = new SimKeys();
  /** Keys of slots on their way here whole, which no client sees. */
  readonly arriving = new SimKeys();
  /** Slots that are being handed over whole, and to whom, as the stream says it to replicas. */
  readonly leaving = new Map<number, NodeId>();
  /** Slots it has ever taken whole. */
  readonly taken = new Set<number>();
  moves!: NodeMoves;
  readonly connections = new Set<SimConnection>();
  incarnation = 0;
  /** What waits for a node that stands still. */
  asleep: (() => void)[] | undefined;
  /** Bytes of the replication stream, produced or processed; here each change is one. */
  offset = 0;
  following: NodeId | undefined;
  /** Whether its data set is its master's. */
  copy: "none" | "underway" | "held" = "none";
  /** The node whose data set its own began as: it may be behind that one, or ahead. */
  origin: string;
  /** Until then it may take its master's place with whatever data it has: somebody said so. */
  forcedUntilMs = -1;
  /** Moves whenever its link to its master is made anew: what an older one carried is lost. */
  session = 0;
  /** Changes on their way to it. */
  changesInFlight = 0;
  /** No change overtakes another: the earliest moment for the next to arrive. */
  streamClearAtMs = 0;
  /** When its link to its master was last alive; undefined = not since this process began. */
  masterSeenAtMs: number | undefined;
  writesPaused = false;
  /** For how long its link to its master had been down before it was last looked at. */
  staleMs = 0;
  /** It gets nothing more from its master. */
  stuck = false;
  /** Something was written at its master while it was stuck. */
  missed = false;
  /** Keys a MIGRATE is sending away: writes to them wait. */
  readonly sending = new Set<string>();
  readonly log: string[] = [];
  readonly listener = new Listener();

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

  /** It runs, and does not stand still. */
  get awake(): boolean {
    return this.running && this.asleep === undefined;
  }
}
