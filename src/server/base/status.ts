// Whether the node is warming up or has stopped, and the ways in which it can crash.
import { FaultDomain } from "../../io/fault-domain.ts";
import { printError } from "../../io/process.ts";
import type { Log } from "../../io/serving/log.ts";
import { Emitter } from "./emitter.ts";

/** The cause of a crash that `simulateCrash` injected. */
export class SimulatedFailure extends Error {}

/** The cause of a crash of a node that cannot make its writes durable. The log contains the reason. */
export class DiskFailure extends Error {}

export class NodeStatus {
  /** Owns the node's timers, sockets and files, and runs their callbacks. */
  readonly domain = new FaultDomain((cause) => this.#fail(cause));
  /** Emitted on an unexpected exception, while the node's resources are still open. */
  readonly failed = new Emitter<[cause: unknown]>();
  /** Emitted after a crash of any kind, when all resources are closed. */
  readonly crashed = new Emitter<[cause: unknown]>();
  isStopped = false;
  /** True while readiness and planned failovers should wait for the process's warm-up. */
  isWarmingUp = false;
  /** The name of the lock under which `openServer` runs this node. Other processes identify the node by it. */
  directoryLock: string | undefined;

  constructor(private readonly log: Log) {}

  /** Stops the node like `kill -9`. */
  simulateCrash(): void {
    this.#crash(new SimulatedFailure("simulated failure"));
  }

  exitOnDiskError(reason: string): void {
    this.log.warn(`${reason}. Exiting...`);
    this.#crash(new DiskFailure(reason));
  }

  #fail(cause: unknown): void {
    try {
      this.failed.emit(cause);
    } catch (error) {
      printError(`slotmesh: the crash report failed: ${String(error)}\n`);
    }
    this.#crash(cause);
  }

  #crash(cause: unknown): void {
    try {
      this.domain.abort();
    } finally {
      this.crashed.emit(cause);
    }
  }
}
