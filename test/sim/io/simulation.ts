// Runs a scenario with the simulated implementations of src/io in place of the real ones. Everything derives
// from the seed, so the same seed gives the same run.
import { stepChecks } from "../../../src/base/invariant.ts";
import { monotonicMs, nowMs, restoreSteadyClock } from "../../../src/io/clock.ts";
import { replaceResolver } from "../../../src/io/dns.ts";
import { replaceWriteBatch, writeBatch } from "../../../src/io/output/write-batch.ts";
import { usageSources } from "../../../src/io/process.ts";
import { replaceRandomSource } from "../../../src/io/random.ts";
import { schedulingHints } from "../../../src/io/scheduling.ts";
import { Log } from "../../../src/io/serving/log.ts";
import { openSockets, replaceTransport } from "../../../src/io/sockets.ts";
import { replaceTime } from "../../../src/io/time/real-time.ts";
import { Random } from "../../support/random.ts";
import { SimulatedDisk } from "./disk.ts";
import { Dns } from "./dns.ts";
import { Network } from "./network.ts";
import { Process, Scheduler } from "./scheduler.ts";

/** Unix time at which every simulation starts. */
const START_AT_MS = Date.UTC(2030, 0, 1);
/** A scenario that has not ended by this virtual time is stuck. */
const MAX_DURATION_MS = 600_000;
/** Number of log lines that a failure message includes. */
const SHOWN_LINES = 60;

const FIXED_USAGE: typeof usageSources = {
  residentBytes: () => 2 ** 26,
  memory: () => ({ heapUsed: 2 ** 23, heapTotal: 2 ** 24, external: 0 }),
  cpuUs: () => ({ user: 0, system: 0 }),
  threadCpuUs: () => ({ user: 0, system: 0 }),
};

/** Virtual time does not pass while Lua code runs, so a script asks for CPU time with this log line. */
const COMPUTING = /^computing for (\d+) ms$/;

/**
 * Returns Lua code that takes `ms` of virtual time. Its loop then reaches the interpreter's hook, at which
 * the node can suspend the script.
 */
export const luaComputingFor = (ms: number): string =>
  `redis.log(redis.LOG_NOTICE, 'computing for ${ms} ms') for _ = 1, 100000 do end`;

/** Returns the directory at which a machine's disk is mounted. */
export const rootOf = (host: string): string => `/simulated/${host}`;

export class Simulation {
  readonly scheduler = new Scheduler();
  readonly random: Random;
  readonly network: Network;
  readonly dns = new Dns(this.scheduler);
  readonly disk: SimulatedDisk;
  /** The process in which the scenario and its clients run. */
  readonly driver: Process;
  /** The latest process of each machine, by the machine's root directory. */
  readonly processes = new Map<string, Process>();
  /** How far each machine's wall clock is ahead, by address. */
  readonly clockOffsetsMs = new Map<string, number>();
  /** The short names of cluster nodes, by node ID. */
  readonly names = new Map<string, string>();
  /** The log lines of all nodes and the notes of the scenario, in order. */
  readonly lines: string[] = [];
  /** A hash of every line and of every byte on the network, with their times. */
  digest = 0;
  /** Runs when the scenario has ended, while the simulated I/O is still installed. */
  readonly cleanups: (() => void)[] = [];
  /** Called in a node's process with each line that the node logs. */
  onLog: (host: string, text: string) => void = () => {};
  #outcome: { readonly error: unknown } | "passed" | undefined;

  constructor(readonly seed: number) {
    const { scheduler } = this;
    this.random = new Random(seed);
    this.driver = new Process(scheduler, "127.0.1.250");
    this.network = new Network(scheduler, this.random);
    this.network.clientHost = this.driver.host;
    this.network.onBytes = (bytes) => this.#hash(bytes);
    this.disk = new SimulatedDisk({
      random: () => this.random.unit(),
      nowMs: () => START_AT_MS + this.nowMs,
      schedule: (root, delayMs, run) => {
        const process = this.processes.get(root) ?? this.driver;
        process.pendingDiskOperations++;
        const complete = (): void => {
          process.pendingDiskOperations--;
          run();
        };
        scheduler.at(this.nowMs + delayMs, () => process.post(complete));
      },
      block: (ms) => void scheduler.current!.spend(ms),
      currentRoot: () => rootOf(scheduler.current!.host),
      isCallerKilled: () => scheduler.current?.wasKilledInCall === true,
    });
  }

  /** Virtual milliseconds since the start. */
  get nowMs(): number {
    return this.scheduler.nowMs;
  }

  /** Steps a machine's wall clock, backwards if `byMs` is negative. Its monotonic clock and its timers are unaffected. */
  stepClock(host: string, byMs: number): void {
    this.note(`* step the clock of ${nameOf(host)} by ${byMs} ms`);
    this.clockOffsetsMs.set(host, (this.clockOffsetsMs.get(host) ?? 0) + byMs);
  }

  /** Returns a machine's wall-clock time in Unix milliseconds. */
  wallClockOf(host: string): number {
    return START_AT_MS + this.nowMs + (this.clockOffsetsMs.get(host) ?? 0);
  }

  /** Adds a line to the transcript. */
  note(text: string): void {
    const line = `${this.nowMs.toFixed(1).padStart(9)} ${this.withNames(text)}`;
    this.lines.push(line);
    this.#hash(line);
  }

  /** Replaces the node IDs in a text by the short names of the nodes. */
  withNames(text: string): string {
    return text.replaceAll(/\b[0-9a-f]{40}\b/g, (id) => this.names.get(id) ?? id);
  }

  #hash(data: Uint8Array | string): void {
    this.digest = Bun.hash.crc32(data, (this.digest + Math.round(this.nowMs * 1000)) >>> 0);
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.scheduler.at(this.nowMs + ms, () => this.driver.post(resolve)));
  }

  /** Polls until `check` returns true. Resolves to false if that takes longer than `timeoutMs`. */
  async poll(check: () => boolean | Promise<boolean>, timeoutMs: number, everyMs = 20): Promise<boolean> {
    const endAtMs = this.nowMs + timeoutMs;
    while (!(await check())) {
      if (this.nowMs >= endAtMs) return false;
      await this.sleep(everyMs);
    }
    return true;
  }

  /** Like `poll`, but rejects after the timeout. */
  async until(
    what: string,
    check: () => boolean | Promise<boolean>,
    timeoutMs = 30_000,
    everyMs = 20,
  ): Promise<void> {
    if (!(await this.poll(check, timeoutMs, everyMs))) throw new Error(`timed out waiting until ${what}`);
  }

  /** Lets a task run beside the scenario. If the task rejects, the simulation fails. */
  spawn(task: Promise<unknown>): Promise<void> {
    return task.then(
      () => {},
      (error: unknown) => this.fail(error),
    );
  }

  /** Ends the simulation with an error. */
  fail(error: unknown): void {
    this.#outcome ??= { error };
  }

  /** Runs the scenario to its end without yielding to the real event loop. Throws if it fails. */
  run(scenario: (sim: Simulation) => Promise<void>): void {
    const restore = this.#install();
    try {
      this.driver.post(() => void this.spawn(scenario(this).then(() => (this.#outcome ??= "passed"))));
      this.scheduler.at(MAX_DURATION_MS, () => this.fail(new Error("the scenario did not end")));
      while (this.#outcome === undefined) this.scheduler.step();
    } catch (error) {
      this.fail(error);
    } finally {
      this.driver.within(() => this.cleanups.forEach((cleanup) => cleanup()));
      restore();
    }
    if (typeof this.#outcome === "object") throw this.#failure(this.#outcome.error);
  }

  #failure(cause: unknown): Error {
    const reason = cause instanceof Error ? cause.message : String(cause);
    const tail = this.lines.slice(-SHOWN_LINES).join("\n");
    return new Error(`${reason}\nrepeat with SLOTMESH_SEED=${this.seed}; the log ends:\n${tail}`, { cause });
  }

  /** Replaces src/io's time, sockets, DNS, disk, randomness, usage figures and log output. Returns a function that undoes this. */
  #install(): () => void {
    const { scheduler } = this;
    const realTime = replaceTime({ wallMs: () => 0, elapsedMs: () => 0 });
    // An earlier test in this process may have advanced or reset the clocks of src/io/clock.ts.
    restoreSteadyClock();
    const [wallAheadMs, aheadMs] = [nowMs(), monotonicMs()];
    const read = (): number => scheduler.current!.spend(scheduler.current!.readingMs);
    const offsetMs = (): number => this.clockOffsetsMs.get(scheduler.current!.host) ?? 0;
    replaceTime({
      wallMs: () => Math.floor(START_AT_MS + read() + offsetMs()) - wallAheadMs,
      elapsedMs: () => read() - scheduler.current!.suspendedMs - aheadMs,
      originMs: START_AT_MS + aheadMs - wallAheadMs,
      startTimeout: (run, delayMs) => scheduler.current!.startTimeout(run, delayMs),
      setImmediate: (run) => scheduler.current!.setImmediate(run),
      blockMs: (ms) => void scheduler.current!.spend(ms),
      isOneEventLoop: false,
    });
    const entropy = new Random(~this.seed);
    const realRandom = replaceRandomSource((bytes) => bytes.set(entropy.bytes(bytes.length)));
    const realTransport = replaceTransport(this.network);
    const realResolver = replaceResolver((name) => this.dns.resolve(name));
    // The connection attempts of a process that has exited never end, so they would stay in the count.
    const socketCount = openSockets.count;
    const restoreDisk = this.disk.install();
    const realUsage = { ...usageSources };
    Object.assign(usageSources, FIXED_USAGE);
    schedulingHints.areOn = false;
    const hadStepChecks = stepChecks.areOn;
    stepChecks.areOn = true;
    const realBatch = writeBatch;
    const realWrite = Log.prototype.write;
    Log.prototype.write = (level, text) => {
      const process = scheduler.current!;
      if (level === "debug" || process.wasKilledInCall) return;
      this.note(`${nameOf(process.host)} ${text}`);
      this.onLog(process.host, text);
      process.localMs += Number(COMPUTING.exec(text)?.[1] ?? 0);
    };
    return () => {
      Log.prototype.write = realWrite;
      replaceWriteBatch(realBatch);
      Object.assign(usageSources, realUsage);
      schedulingHints.areOn = true;
      stepChecks.areOn = hadStepChecks;
      restoreDisk();
      replaceTransport(realTransport);
      replaceResolver(realResolver);
      openSockets.count = socketCount;
      replaceRandomSource(realRandom);
      replaceTime(realTime);
    };
  }
}

/** Returns the short name of a machine in the transcript: `n3` for 127.0.1.3. */
export const nameOf = (host: string): string => `n${host.split(".")[3]}`;

/** Runs a scenario and returns the finished simulation. Throws with the seed and the end of the log. */
export function simulate(seed: number, scenario: (sim: Simulation) => Promise<void>): Simulation {
  const sim = new Simulation(seed);
  sim.run(scenario);
  return sim;
}
