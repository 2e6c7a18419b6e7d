// Pauses client requests, for CLIENT PAUSE and for internal purposes such as a manual failover. Each purpose
// has its own pause, and the strictest active mode applies.
import { EXPIRED_DELETED, EXPIRED_HIDDEN, STATE_KEEP_EXPIRED } from "../../../assembly/abi.ts";
import type { Memory } from "../../engine/memory.ts";
import { after, soon, steadyMs, type Timer } from "../../io/clock.ts";
import type { Clients } from "../connections/clients.ts";
import type { Conditions } from "../base/conditions.ts";
import type { NodeRole } from "../base/role.ts";
import { NEEDS_NO_FAILOVER, NEEDS_UNPAUSED, NEEDS_WRITES_UNPAUSED, type Gates } from "../base/gates.ts";

type PausePurpose =
  "operator" | "failover" | "standalone failover" | "script" | "shutdown" | "aof" | "bucket" | "subscribers";
type PauseMode = "all" | "write";

interface Pause {
  readonly mode: PauseMode;
  readonly untilMs: number;
  readonly timer: Timer;
}

interface PausesParts {
  readonly gates: Gates;
  readonly clients: Clients;
  readonly memory: Memory;
  readonly role: NodeRole;
  readonly conditions: Conditions;
}

export class Pauses {
  /** Upward link. True while a restarted master does not know whether it has been replaced. */
  mayBeReplaced!: () => boolean;
  readonly #active = new Map<PausePurpose, Pause>();
  /** The work that waits for the end of the write hold. Undefined while there is no hold. */
  #afterWriteHold: (() => void)[] | undefined;

  constructor(private readonly parts: PausesParts) {}

  has(purpose: PausePurpose): boolean {
    return this.#active.has(purpose);
  }

  get areWritesPaused(): boolean {
    return this.#active.size > 0;
  }

  /**
   * True if the node may delete keys that have expired or whose slot it has lost. A replica leaves that to
   * its master, nothing may be logged during a pause, and loading must finish first. A deletion would also
   * cost a replaced master its partial resynchronization.
   */
  get allowsLocalDeletions(): boolean {
    const { conditions, role } = this.parts;
    return !this.areWritesPaused && !conditions.isLoading && !role.isReplica && !this.mayBeReplaced();
  }

  /**
   * Never shortens or weakens an active pause of the same purpose.
   * @param untilMs a time of `steadyMs`
   */
  begin(purpose: PausePurpose, mode: PauseMode, untilMs: number): void {
    const before = this.#active.get(purpose);
    before?.timer.stop();
    const latestMs = Math.max(untilMs, before?.untilMs ?? 0);
    this.#active.set(purpose, {
      mode: before?.mode === "all" ? "all" : mode,
      untilMs: latestMs,
      timer: after(Math.max(0, latestMs - steadyMs()), () => this.end(purpose)),
    });
    this.#setGates();
  }

  end(purpose: PausePurpose): void {
    const pause = this.#active.get(purpose);
    if (pause === undefined) return;
    pause.timer.stop();
    this.#active.delete(purpose);
    this.#setGates();
    // Retry after the current request, because the postponed requests use the same arenas. Another active
    // pause postpones them again.
    soon(() => this.parts.clients.retryPostponed());
  }

  /**
   * Postpones the writes of clients for the cut of a backup (replication/write-hold.ts). Unlike a pause, a hold lets
   * the log grow, so it aborts no slot migration, and a failover cannot rely on it.
   */
  beginWriteHold(): void {
    this.#afterWriteHold ??= [];
    this.#setGates();
  }

  endWriteHold(): void {
    const waiting = this.#afterWriteHold ?? [];
    this.#afterWriteHold = undefined;
    this.#setGates();
    soon(() => {
      for (const work of waiting) this.runOutsideWriteHold(work);
      this.parts.clients.retryPostponed();
    });
  }

  /** Runs `work` now, or after the write hold if there is one. */
  runOutsideWriteHold(work: () => void): void {
    if (this.#afterWriteHold === undefined) work();
    else this.#afterWriteHold.push(work);
  }

  stop(): void {
    for (const pause of this.#active.values()) pause.timer.stop();
    this.#active.clear();
  }

  #setGates(): void {
    const modes = new Set([...this.#active.values()].map((pause) => pause.mode));
    const { gates, memory, role } = this.parts;
    gates.set(NEEDS_UNPAUSED, modes.has("all"));
    gates.set(NEEDS_WRITES_UNPAUSED, modes.has("write") || this.#afterWriteHold !== undefined);
    gates.set(NEEDS_NO_FAILOVER, this.#active.has("failover"));
    // Nothing may be logged during a pause, so expired keys are only hidden. A replica always hides them.
    if (!role.isReplica)
      memory.setU32(STATE_KEEP_EXPIRED, this.areWritesPaused ? EXPIRED_HIDDEN : EXPIRED_DELETED);
  }
}
