// Implements `slotmesh chaos`. Asks the supervisor (a running `slotmesh cluster` process) either to inject
// one fault, or to inject random faults for a given time.
import { pause, steadyMs } from "../../io/clock.ts";
import { pathAndReasonOf } from "../../io/disk.ts";
import { exit, onSignal, print, printError } from "../../io/process.ts";
import { randomFraction, seededFractions } from "../../io/random.ts";
import { onOutputClosed } from "../../io/terminal.ts";
import { Flags, usageError } from "../command-line/flags.ts";
import { askSupervisor, runningClusterPorts } from "./control-socket.ts";
import { RESTART_WITHOUT_DATA, type ClusterShape } from "./faults.ts";

/**
 * Maximum duration of a random fault, in multiples of `cluster-node-timeout`. With this limit, some faults
 * last long enough to cause a failover and some do not.
 */
const MAX_FAULT_NODE_TIMEOUTS = 2;
const MAX_DELAY_MS = 500;

/** @param args the arguments after `chaos`, as byte strings (one character per byte) */
export async function runChaos(args: readonly string[]): Promise<void> {
  try {
    const flags = new Flags("chaos", args);
    const seconds = readNumber(flags, "for");
    if ((seconds === undefined) === (flags.words.length === 0))
      throw usageError("chaos", "specify either a fault or --for");
    const [dataFlag, other] = ["lose-data", "keep-data"].filter((name) => flags.has(name));
    if (other !== undefined) throw usageError("chaos", "specify either --lose-data or --keep-data");
    if (dataFlag !== undefined && flags.words[0] !== "restart")
      throw usageError("chaos", `--${dataFlag} is only for restart`);
    const words = dataFlag === "lose-data" ? [RESTART_WITHOUT_DATA, ...flags.words.slice(1)] : flags.words;
    const seed = readNumber(flags, "seed") ?? Math.floor(randomFraction() * 1e6);
    const port = await selectCluster(readNumber(flags, "port"));
    const ask = (...request: readonly string[]): Promise<string> => askSupervisor(port, request);
    if (seconds === undefined) print(`${await ask(...words)}\n`);
    else await injectRandomFaults(ask, seconds * 1000, seed);
    exit(0);
  } catch (error) {
    printError(`slotmesh chaos: ${pathAndReasonOf(error)}\n`);
    exit(1);
  }
}

function readNumber(flags: Flags, name: string): number | undefined {
  const text = flags.value(name);
  if (text !== undefined && !/^\d{1,9}$/.test(text)) throw usageError("chaos", `--${name} needs a number`);
  return text === undefined ? undefined : Number(text);
}

/**
 * Returns the first port of the target cluster. Rejects with an Error if no cluster matches or the choice is
 * ambiguous.
 * @param wanted the value of `--port`; may be undefined if only one cluster is running
 */
async function selectCluster(wanted: number | undefined): Promise<number> {
  const running = await runningClusterPorts();
  const [first] = running;
  if (first === undefined) throw new Error("no `slotmesh cluster` is running for this user on this machine");
  if (wanted === undefined && running.length === 1) return first;
  if (wanted !== undefined && running.includes(wanted)) return wanted;
  const reason =
    wanted === undefined ? "several clusters are running" : `no cluster has ${wanted} as its first port`;
  throw new Error(`${reason}; choose one with --port ${running.join(" or --port ")}`);
}

type Ask = (...request: readonly string[]) => Promise<string>;

/**
 * Injects random faults. Each fault is undone before the next starts, so that a shard never loses its master
 * and its replica at the same time.
 */
async function injectRandomFaults(ask: Ask, lengthMs: number, seed: number): Promise<void> {
  const random = seededFractions(seed);
  const { ports, nodeTimeoutMs } = JSON.parse(await ask("shape")) as ClusterShape;
  const endAtMs = steadyMs() + lengthMs;
  const stopRequested = new Promise<true>((resolve) => {
    for (const signal of ["SIGINT", "SIGTERM"] as const) onSignal(signal, () => resolve(true));
    onOutputClosed(() => resolve(true));
  });
  print(`use --seed ${seed} to repeat these faults\n`);
  while (steadyMs() < endAtMs && !(await Promise.race([stopRequested, false]))) {
    const fault = randomFault(random, ports);
    const durationMs = Math.min(random() * MAX_FAULT_NODE_TIMEOUTS * nodeTimeoutMs, endAtMs - steadyMs());
    print(`${fault.join(" ")}, for ${(durationMs / 1000).toFixed(1)} s\n`);
    await ask(...fault);
    await Promise.race([stopRequested, pause(durationMs)]);
    print(`${await ask("heal")}\n`);
  }
}

function randomFault(random: () => number, ports: readonly number[]): readonly string[] {
  const pick = <T>(from: readonly T[]): T => from[Math.floor(random() * from.length)]!;
  const fault = pick(["kill", "stop", "pause", "partition", "delay", "drop"]);
  if (fault === "delay") return [fault, "all", "all", String(Math.floor(random() * MAX_DELAY_MS))];
  return [fault, fault === "drop" ? (random() / 2).toFixed(3) : String(pick(ports))];
}
