// Judges the durability and the progress of one slot of a simulated cluster, whatever faults a scenario injects.
//
//   const judge = await Judge.start(cluster, slot);   // on a healthy cluster
//   …inject faults; a stall fails the simulation at any time…
//   await judge.awaitProgress();                      // optional: keeps the faults until the verdict is known
//   …end the faults, and wait for a healthy cluster…
//   await judge.finish();
import type { Cluster } from "../cluster.ts";
import type { Server } from "../server.ts";
import { Durability } from "./durability.ts";
import { Probe } from "./probe.ts";
import { Progress } from "./progress.ts";

export interface JudgeOptions {
  /** Time between two writes of the probe. Default: 50. */
  readonly intervalMs?: number;
  /** False if every acknowledged write must survive, whichever copies are destroyed. Default: true. */
  readonly excusesLosses?: boolean;
  /** Called with each stall or loss. Default: fails the simulation. */
  readonly onProblem?: (problem: string) => void;
  /** True while the scenario has a fault that the judge cannot see, such as full memory. No progress is due then. */
  readonly hasOtherFault?: () => boolean;
}

export class Judge {
  readonly probe: Probe;
  readonly durability: Durability;
  readonly progress: Progress;
  readonly #watched = new Set<Server>();
  #stallCount = 0;
  #isStopped = false;

  private constructor(
    private readonly cluster: Cluster,
    slot: number,
    private readonly options: JudgeOptions,
  ) {
    this.probe = new Probe(cluster, slot);
    this.durability = new Durability(cluster, this.probe, options.excusesLosses ?? true);
    this.progress = new Progress(cluster, this.probe);
    this.probe.onAck = (write) => {
      this.durability.onAck(write);
      this.progress.onAck(write);
    };
    cluster.sim.cleanups.unshift(() => this.stop());
  }

  /** Starts the probe. Resolves when its first write is acknowledged. */
  static async start(cluster: Cluster, slot: number, options: JudgeOptions = {}): Promise<Judge> {
    const judge = new Judge(cluster, slot, options);
    void cluster.sim.spawn(judge.#run());
    await cluster.sim.until(
      "the probe's first write is acknowledged",
      () => !!judge.probe.newestAcked,
      30_000,
      5,
    );
    return judge;
  }

  async #run(): Promise<void> {
    const { sim } = this.cluster;
    const { intervalMs = 50 } = this.options;
    while (!this.#isStopped) {
      for (const server of this.cluster.servers) this.watch(server);
      if (sim.nowMs - (this.probe.newestAcked?.ackedAtMs ?? 0) > intervalMs) this.#checkProgress();
      this.probe.send();
      await sim.sleep(intervalMs);
    }
  }

  /** Call for a server that joins, if a fault may strike it before the probe's next write. */
  watch(server: Server): void {
    if (this.#watched.has(server)) return;
    this.#watched.add(server);
    server.exitListeners.add(() => {
      if (this.#isStopped) return;
      this.durability.onExit(server);
      this.progress.observe();
    });
    server.diskListeners.add((before) => {
      this.durability.onDiskReplaced(server, before);
      this.progress.onDiskReplaced(server);
    });
  }

  #checkProgress(): void {
    if (this.options.hasOtherFault?.() === true) return this.progress.reset();
    const stall = this.progress.poll();
    if (stall === undefined) return;
    this.#stallCount++;
    this.#report(stall);
  }

  #report(problem: string): void {
    const { sim } = this.cluster;
    sim.note(`* the judge reports ${problem}`);
    if (this.options.onProblem === undefined) sim.fail(new Error(problem));
    else this.options.onProblem(problem);
  }

  /**
   * Waits until a write that is sent from now on is acknowledged, and resolves to true. Resolves to false as soon as
   * no progress is due, or when a stall has been reported.
   */
  async awaitProgress(): Promise<boolean> {
    const { probe, progress, options } = this;
    const [sent, stallCount] = [probe.writes.length, this.#stallCount];
    const isAcked = (): boolean => (probe.newestAcked?.number ?? 0) > sent;
    const isDue = (): boolean => options.hasOtherFault?.() !== true && progress.isDue;
    probe.send();
    for (let waitMs = 5; !isAcked(); waitMs = Math.min(2 * waitMs, 100)) {
      if (this.#isStopped || this.#stallCount > stallCount || !isDue()) return false;
      await this.cluster.sim.sleep(waitMs);
    }
    return true;
  }

  /** Checks progress once more, and that the slot's master has every required write. The probe continues. */
  async verify(): Promise<void> {
    await this.awaitProgress();
    const loss = this.durability.problem();
    if (loss !== undefined) this.#report(loss);
  }

  /** Verifies, and then stops. */
  async finish(): Promise<void> {
    await this.verify();
    this.stop();
  }

  /** Stops the probe and all checks. */
  stop(): void {
    this.#isStopped = true;
  }
}
