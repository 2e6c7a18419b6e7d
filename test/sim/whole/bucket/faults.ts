// The faults and the operations of a random run with a bucket.
import type { BucketRoute } from "../../io/bucket.ts";
import type { Simulation } from "../../io/simulation.ts";
import type { BucketServer } from "./bucket-server.ts";
import type { Checker } from "./checker.ts";
import type { Profile } from "./profile.ts";

/** The longest freeze, and the longest delay of a late write. Most profiles have a shorter retention. */
export const MAX_STALL_MS = 7000;

type Crash = "kill" | "losePower";

export class Faults {
  /** The faults that have begun, and resolve when they have ended. */
  readonly #started: Promise<void>[] = [];
  /** What happens to a machine at one of its next fsyncs or requests to the bucket. */
  readonly #traps = new Map<string, { readonly at: "fsync" | "request"; left: number; spring(): void }>();

  constructor(
    private readonly sim: Simulation,
    private readonly checker: Checker,
    private readonly profile: Profile,
    private readonly servers: readonly BucketServer[],
  ) {
    sim.disk.beforeSync = () => this.#onStep("fsync");
    servers[0]!.bucket.beforeRequest = () => this.#onStep("request");
  }

  /** Injects faults for `durationMs`, and waits until all have ended. */
  async run(durationMs: number): Promise<void> {
    const { sim } = this;
    const endAtMs = sim.nowMs + durationMs;
    const maxGapMs = sim.random.pick([800, 1600, 2400]);
    while (sim.nowMs < endAtMs) {
      await sim.sleep(sim.random.below(maxGapMs));
      this.#inject();
    }
    this.#traps.clear();
    await Promise.all(this.#started);
  }

  #inject(): void {
    const { random } = this.sim;
    const active = this.servers.filter(({ isServing }) => isServing);
    const server = random.pick(active.length > 0 && random.chance(0.65) ? active : this.servers);
    const crash = random.pick<Crash>(["kill", "losePower"]);
    const rate = random.pick([0.2, 0.6, 1]);
    random.weighted<void>([
      [2, () => this.#disturb(server, "slowBuckets", { extraDelayMs: random.pick([100, 600, 2500]) })],
      [2, () => this.#disturb(server, "failingBuckets", { failureRate: rate })],
      [1, () => this.#disturb(server, "cutBuckets", { isCut: true })],
      [3, () => this.#disturb(server, "lossyBuckets", { lostReplyRate: rate })],
      [3, () => this.#disturb(server, "lateBuckets", { lateRate: rate, maxLateMs: this.#stallMs() })],
      [2, () => this.#crash(server, crash, false)],
      [2, () => this.#setTrap(server, "fsync", () => this.#crash(server, crash, true))],
      [1, () => this.#setTrap(server, "request", () => this.#crash(server, crash, true))],
      [2, () => this.#freeze(server)],
      [3, () => this.#setTrap(server, "request", () => this.#freeze(server))],
      [1, () => this.#stepClock(server)],
      [2, () => this.#replaceMachine(server)],
      [2, () => this.#deleteWhileRunning(server)],
      [1, () => this.#fillDisk(server)],
      [1, () => this.#command(server, "rewrites", "BGREWRITEAOF")],
      // DEBUG LOADAOF would replace the data with a deleted AOF, or exit. A named scenario covers it.
      [1, () => this.#command(server, "reloads", "DEBUG", "RELOAD")],
      [1, () => this.#command(server, "shutdownRequests", "SHUTDOWN")],
      [3, () => this.#deploy()],
    ]);
  }

  #stallMs(): number {
    const { random } = this.sim;
    return random.below(random.pick([this.profile.leaseMs, 3 * this.profile.leaseMs, MAX_STALL_MS]));
  }

  #note(name: string, text: string): void {
    this.checker.count(name);
    this.sim.note(`* ${text}`);
  }

  #endAfter(ms: number, text: string, end: () => void): void {
    const ended = this.sim.sleep(ms).then(() => {
      this.sim.note(`* ${text}`);
      return end();
    });
    this.#started.push(this.sim.spawn(ended));
  }

  #setTrap({ host }: BucketServer, at: "fsync" | "request", spring: () => void): void {
    this.#traps.set(host, { at, left: this.sim.random.between(1, 12), spring });
  }

  #onStep(at: "fsync" | "request"): void {
    const { host, isAlive } = this.sim.scheduler.current!;
    const trap = this.#traps.get(host);
    if (!isAlive || trap?.at !== at || --trap.left > 0) return;
    this.#traps.delete(host);
    trap.spring();
  }

  #disturb(server: BucketServer, name: string, fault: Partial<BucketRoute>): void {
    for (const { route, name: machine } of this.sim.random.chance(0.3) ? this.servers : [server]) {
      const healthy = Object.entries(fault).map(([key, value]) => [key, value === true ? false : 0]);
      this.#note(name, `the bucket of ${machine} has the fault ${JSON.stringify(fault)}`);
      Object.assign(route, fault);
      this.#endAfter(
        this.sim.random.below(4000),
        `the bucket of ${machine} loses ${Object.keys(fault)[0]}`,
        () => Object.assign(route, Object.fromEntries(healthy)),
      );
    }
  }

  #crash(server: BucketServer, how: Crash, isInCall: boolean): void {
    if (!server.isRunning) return;
    this.checker.count(how === "kill" ? "kills" : "powerLosses");
    if (how === "losePower" && !this.profile.survivesPowerLoss) this.checker.excuseDirectory(server);
    if (isInCall) server.endInCall(how);
    else server[how]();
  }

  #freeze(server: BucketServer): void {
    const { process, name } = server;
    if (!server.isRunning || process!.isPaused) return;
    const [ms, isSuspended] = [this.#stallMs(), this.profile.hasSuspensions && this.sim.random.chance(0.5)];
    this.#note("freezes", `${isSuspended ? "suspend" : "freeze"} ${name} for ${ms} ms`);
    if (ms > this.profile.retentionMs + this.profile.leaseMs) this.checker.count("freezesBeyondRetention");
    process!.isPaused = true;
    const fromMs = process!.localMs;
    this.#endAfter(ms, `${name} resumes`, () => {
      if (isSuspended) process!.suspendedMs += Math.max(0, Math.min(ms, this.sim.nowMs - fromMs - 1));
      process!.isPaused = false;
    });
  }

  #stepClock({ host }: BucketServer): void {
    const { random } = this.sim;
    const sign = this.profile.hasSuspensions ? 1 : random.pick([1, -1]);
    this.checker.count("clockSteps");
    this.sim.stepClock(host, sign * random.pick([500, 5000, 86_400_000]));
  }

  #replaceMachine(server: BucketServer): void {
    this.#crash(server, "kill", false);
    this.checker.count("replacedMachines");
    this.checker.deleteDirectory(server);
  }

  #deleteWhileRunning(server: BucketServer): void {
    if (!server.isServing) return;
    this.checker.count("deletionsWhileRunning");
    this.checker.deleteDirectory(server);
  }

  #fillDisk(server: BucketServer): void {
    const { volume, name } = server;
    this.#note("fullDisks", `the disk of ${name} is full`);
    server.mayFailOnDisk = true;
    volume.capacityBytes = volume.usedBytes + this.sim.random.below(600);
    this.#endAfter(this.sim.random.below(3000), `the disk of ${name} has space`, () => {
      volume.capacityBytes = Infinity;
    });
  }

  #command(server: BucketServer, name: string, ...args: readonly string[]): void {
    if (!server.isServing) return;
    this.#note(name, `${args.join(" ")} on ${server.name}`);
    void server.connect().pipeline([args], MAX_STALL_MS);
  }

  /** Restarts a waiting server, which then asks for a takeover. */
  #deploy(): void {
    const waiting = this.servers.filter(({ isServing }) => !isServing);
    if (waiting.length === 0) return;
    const server = this.sim.random.pick(waiting);
    this.#crash(server, "kill", false);
    if (this.sim.random.chance(0.5) || server.startError?.includes("have diverged") === true)
      this.checker.deleteDirectory(server);
    server.start();
  }
}
