// One run of the second sweep: an operation, with one fault before one of its steps.
//
// A step is an fsync, or a write to a socket that leads to another node. The steps are numbered from the start of the
// operation until the slot's owner has acknowledged a write and all nodes follow it. A run without a fault lists them.
// A run with the same seed is identical up to its fault, so a number means the same step in both.
import { nameOf, type Simulation } from "../../io/simulation.ts";
import { PORT } from "../connection.ts";
import { newestClaimant, ownerIdOf } from "../judge/observations.ts";
import type { Server } from "../server.ts";
import type { Configuration } from "./configurations.ts";
import { finish } from "./finish.ts";
import { JudgedCluster, LONG_WAIT_MS, SLOT } from "./judged-cluster.ts";
import { type Operation, OPERATIONS } from "./operations.ts";

export const STEP_FAULTS = ["stall", "kill", "power"] as const;
export type StepFault = (typeof STEP_FAULTS)[number];

const OPERATION_MS = 30_000;

export interface Step {
  readonly words: string;
  /** The faults that the sweep injects before this step. */
  readonly faults: readonly StepFault[];
}

export interface StepRun {
  readonly configuration: Configuration;
  readonly operation: Operation;
  /** Default: no fault. */
  readonly fault?: { readonly kind: StepFault; readonly step: number };
}

/** @param steps receives the steps up to the fault */
export async function runOperation(
  sim: Simulation,
  run: StepRun,
  problems: string[],
  steps: Step[],
): Promise<void> {
  const { configuration, fault } = run;
  const operation = OPERATIONS[run.operation];
  // Asynchronous replication has no files here, so a third node keeps the data while two others are down.
  const layout = operation.layout.map((shard, i) =>
    configuration === "async" && i < 2 && shard.length === 2 ? [...shard, 3 + i] : shard,
  );
  const judged = await JudgedCluster.start(sim, configuration, layout, problems);
  const { cluster, judge, stallMs } = judged;
  const { probe } = judge;
  let isCounting = true;

  const onStep = (what: string): void => {
    const server = cluster.servers.find(({ process }) => process === sim.scheduler.current);
    if (!isCounting || server?.isRunning !== true) return;
    // Asynchronous replication may lose what a failing master has acknowledged.
    const isExempt = configuration === "async" && probe.hasSentTo(server.process!);
    // As in Redis, a winner that stalls before its announcement later overwrites the master that has resumed.
    const mayStall = configuration !== "async" || ownerIdOf(server, SLOT) !== server.id;
    // A power cut matters most where it discards unsynced data.
    const faults = STEP_FAULTS.filter(
      (kind) => !isExempt && (kind !== "stall" || mayStall) && (kind !== "power" || what === "an fsync"),
    );
    steps.push({ words: `${server.name} before ${what}`, faults });
    if (steps.length - 1 !== fault?.step) return;
    isCounting = false;
    sim.note(`* fault: ${fault.kind} of ${server.name} before ${what}`);
    inject(server, fault.kind, stallMs);
  };
  sim.disk.beforeSync = () => onStep("an fsync");
  sim.network.beforeSend = ({ peer, localPort, remotePort }) => {
    if (!isCounting || peer.process === sim.driver) return;
    const kind =
      localPort === PORT || remotePort === PORT ? "replication or migration data" : "a bus message";
    onStep(`it sends ${kind} to ${nameOf(peer.process.host)}`);
  };

  sim.note(`* begin ${operation.words}`);
  probe.send();
  void operation.begin(cluster.shards);
  const first = cluster.servers[0]!;
  const sentBefore = probe.writes.length;
  const isFinalOwner = (server: Server): boolean => !operation.movesSlot || server !== first;
  const hasMoved = (): boolean => isFinalOwner(newestClaimant(cluster, SLOT) ?? first);
  const hasConverged = (): boolean => {
    const { number, server } = probe.newestAcked!;
    return number > sentBefore && isFinalOwner(server) && judged.convergenceProblem() === undefined;
  };
  await sim.until("the slot has a new owner", () => !isCounting || hasMoved(), OPERATION_MS, 5);
  // The delay leaves time for the steps that follow a promotion, before the probe makes the new master exempt.
  await sim.sleep(20);
  probe.send();
  await sim.until("all nodes follow the owner", () => !isCounting || hasConverged(), OPERATION_MS, 5);
  if (fault !== undefined && isCounting) throw new Error(`the operation has only ${steps.length} steps`);
  isCounting = false;
  if (fault !== undefined) await sim.sleep(fault.kind === "stall" ? stallMs : LONG_WAIT_MS);
  await finish(judged);
}

/** Runs inside a system call of the server's process. */
function inject(server: Server, kind: StepFault, stallMs: number): void {
  if (kind === "stall") server.process!.spend(stallMs);
  else server.endInCall(kind === "kill" ? "kill" : "losePower");
}
