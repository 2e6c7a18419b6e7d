// Pauses of clients' requests: those an operator asks for (CLIENT PAUSE), and the one a manual failover needs. Each
// purpose has its own; requests wait while any lasts, and what waits hardest counts.
import { EXPIRED_DELETED, EXPIRED_HIDDEN, STATE_KEEP_EXPIRED } from "../../../assembly/abi.ts";
import type { Memory } from "../../engine/memory.ts";
import { after, nowMs, soon, type Timer } from "../../io/clock.ts";
import type { Clients } from "../connections/clients.ts";
import type { NodeRole } from "../base/role.ts";
import { NEEDS_UNPAUSED, NEEDS_WRITES_UNPAUSED, type Gates } from "../base/gates.ts";

export type PausePurpose = "operator" | "failover" | "script" | "shutdown" | "aof";
export type PauseMode = "all" | "write";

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
  readonly conditions: { readonly isLoading: boolean };
}

export class Pauses {
  readonly #active = new Map<PausePurpose, Pause>();

  constructor(private readonly parts: PausesParts) {}

  /** Whether no client's write can run now. */
  get areWritesPaused(): boolean {
    return this.#active.size > 0;
  }

  /**
   * Whether the node may delete keys by itself, because they expired or their slot was lost. A replica leaves that to its
   * master, while writes are held nothing may reach the log, and what is being loaded is whole first.
   */
  get allowsLocalDeletions(): boolean {
    return !this.areWritesPaused && !this.parts.conditions.isLoading && !this.parts.role.isReplica;
  }

  /** Holds requests until then; a pause never makes one of its purpose that lasts already shorter or weaker. */
  begin(purpose: PausePurpose, mode: PauseMode, untilMs: number): void {
    const before = this.#active.get(purpose);
    before?.timer.stop();
    const latestMs = Math.max(untilMs, before?.untilMs ?? 0);
    this.#active.set(purpose, {
      mode: before?.mode === "all" ? "all" : mode,
      untilMs: latestMs,
      timer: after(Math.max(0, latestMs - nowMs()), () => this.end(purpose)),
    });
    this.#setGates();
  }

  end(purpose: PausePurpose): void {
    const pause = this.#active.get(purpose);
    if (pause === undefined) return;
    pause.timer.stop();
    this.#active.delete(purpose);
    this.#setGates();
    // Not within the request that ends the pause: the requests released share its arenas. Those that another pause
    // holds are held anew.
    soon(() => this.parts.clients.retryPostponed());
  }

  stop(): void {
    for (const pause of this.#active.values()) pause.timer.stop();
    this.#active.clear();
  }

  #setGates(): void {
    const modes = new Set([...this.#active.values()].map((pause) => pause.mode));
    const { gates, memory, role } = this.parts;
    gates.set(NEEDS_UNPAUSED, modes.has("all"));
    gates.set(NEEDS_WRITES_UNPAUSED, modes.has("write"));
    // Nothing may reach the log, the death of keys included: they are hidden until then. A replica hides them anyway.
    if (!role.isReplica)
      memory.setU32(STATE_KEEP_EXPIRED, this.areWritesPaused ? EXPIRED_HIDDEN : EXPIRED_DELETED);
  }
}
