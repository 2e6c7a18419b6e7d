// Runs sample requests on a scratch node, so that the runtime compiles the request path before clients need it.
// The work is divided into short steps, and stops while the real node is a busy master.
import { hasRoomForWarmUp, WARM_RUNTIME_BYTES } from "../../admin/host/sizing.ts";
import { after, monotonicMs } from "../../io/clock.ts";
import { afterReplies } from "../../io/output/write-batch.ts";
import { hasAddressSpaceLimit } from "../../io/process.ts";
import { reasonOf } from "../../io/reason.ts";
import { usableResources } from "../../io/resources.ts";
import { deprioritizeJitThreads } from "../../io/scheduling.ts";
import type { Node } from "../../server/node.ts";
import { ScratchNode } from "./scratch-node.ts";

const ROUNDS = 120;
const PASSES_PER_ROUND = 3;
const STEP_MS = 0.5;
/** Clients that have waited for the start come first, because creating the scratch node takes tens of milliseconds. */
const START_DELAY_MS = 300;
/** The runtimes discard code that has not run for about a minute, such as a replica's code for reads and scripts. */
const REFRESH_INTERVAL_MS = 20_000;

/** A master is busy if it runs more commands than this within the window. Health checks stay below that. */
const BUSY = { commands: 100, windowMs: 200 };
/** Readiness and planned failovers wait for at most this long, or until clients have warmed a busy master. */
export const MAX_WAIT_MS = 20_000;
const MAX_BUSY_WINDOWS = 10;

export class WarmUp {
  readonly #startedAtMs = monotonicMs();
  #windowAtMs = -Infinity;
  #commandsBeforeWindow = 0;
  #busyWindows = 0;

  /** From now on, the node reports that it is warming up. */
  constructor(
    private readonly node: Node,
    private readonly readResources = usableResources,
  ) {
    node.layers.base.status.isWarmingUp = true;
  }

  /** Call it when the node has loaded its data. A failure only ends the warm-up. */
  start(): void {
    // Each WebAssembly memory reserves gigabytes of addresses, which the real node's interpreters would then lack.
    if (hasAddressSpaceLimit()) return this.#skip("'ulimit -v' limits the address space");
    this.#favourClients();
    this.node.domain.within(() => {
      after(MAX_WAIT_MS, () => this.#endWait());
      after(START_DELAY_MS, () => this.#whenQuiet(() => this.#createScratchNode()));
    });
  }

  #createScratchNode(): void {
    const { config, memory } = this.node;
    const keysBytes = Math.max(config.number("maxmemory"), memory.usedBytes);
    let scratch: ScratchNode;
    try {
      if (!hasRoomForWarmUp(this.readResources().memoryBytes, keysBytes))
        return this.#skip(
          `the memory limit leaves less than ${WARM_RUNTIME_BYTES >> 20} MiB beside the data`,
        );
      scratch = new ScratchNode(config);
    } catch (error) {
      return this.#fail(error);
    }
    scratch.node.onCrash = (cause) => this.#fail(cause);
    this.node.domain.own(scratch.node.domain);
    scratch.node.domain.within(() => this.#scheduleStep(scratch, this.#runFirstRounds(scratch)));
  }

  /** Real traffic differs from the sample, so it starts further compilations, which must not take its CPU time. */
  #favourClients(): void {
    const { base, writes } = this.node.layers;
    const tick = (): void => {
      if (base.status.isWarmingUp || !writes.cron.isIdle) deprioritizeJitThreads();
    };
    writes.cron.addPeriodic({ tick });
  }

  *#runFirstRounds(scratch: ScratchNode): Generator<void> {
    yield this.node.layers.execution.scripting.prepareInterpreter();
    for (let round = 0; round < ROUNDS; round++) yield* scratch.runRound(PASSES_PER_ROUND);
    this.#endWait();
    const seconds = (monotonicMs() - this.#startedAtMs) / 1000;
    this.node.log.write("verbose", `Warmed up ${seconds.toFixed(1)} seconds after the start`);
  }

  #scheduleStep(scratch: ScratchNode, work: Generator<void>): void {
    afterReplies(() => this.#whenQuiet(() => this.#step(scratch, work)));
  }

  #step(scratch: ScratchNode, work: Generator<void>): void {
    const endAtMs = monotonicMs() + STEP_MS;
    while (work.next().done !== true) if (monotonicMs() >= endAtMs) return this.#scheduleStep(scratch, work);
    after(REFRESH_INTERVAL_MS, () => this.#scheduleStep(scratch, scratch.runRound(1)));
  }

  #whenQuiet(run: () => void): void {
    if (this.#measureLoad() === "quiet") return run();
    if (++this.#busyWindows === MAX_BUSY_WINDOWS) this.#endWait();
    after(BUSY.windowMs, () => this.#whenQuiet(run));
  }

  /** A replica is never busy, because its master's stream does not warm the code that it needs after a promotion. */
  #measureLoad(): "busy" | "quiet" {
    const { role, stats } = this.node.layers.base;
    const { commands } = stats.totals;
    const isBusy = !role.isReplica && commands - this.#commandsBeforeWindow > BUSY.commands;
    if (isBusy || monotonicMs() - this.#windowAtMs >= BUSY.windowMs) {
      this.#windowAtMs = monotonicMs();
      this.#commandsBeforeWindow = commands;
    }
    return isBusy ? "busy" : "quiet";
  }

  #endWait(): void {
    this.node.layers.base.status.isWarmingUp = false;
  }

  #skip(reason: string): void {
    this.#endWait();
    this.node.log.write("notice", `Skipping the warm-up, because ${reason}`);
  }

  #fail(cause: unknown): void {
    this.#endWait();
    this.node.log.warn(`The warm-up failed, so the first requests may be slow: ${reasonOf(cause)}`);
  }
}
