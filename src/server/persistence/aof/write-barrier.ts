// With `appendfsync always`, an AOF without its first base cannot reproduce any write. Until the base is on disk, writes are
// postponed. After an attempt to write the base has failed, they are refused instead, because the next attempt may be minutes away.
import type { Gates } from "../../base/gates.ts";
import type { Pauses } from "../../writes/pauses.ts";
import type { Changes } from "../../writes/changes.ts";

export interface WriteBarrierParts {
  readonly changes: Changes;
  readonly gates: Gates;
  readonly pauses: Pauses;
}

export class WriteBarrier {
  isRaised = false;
  /** Why writes are refused; undefined = they are postponed, or the barrier is down. */
  writeError: string | undefined;
  #loggedWrites = 0;

  constructor(private readonly parts: WriteBarrierParts) {}

  /** True if a write has passed: the rest of a transaction or script that was already running. */
  get wasBypassed(): boolean {
    return this.isRaised && this.parts.changes.loggedWrites !== this.#loggedWrites;
  }

  set(isRaised: boolean): void {
    if (isRaised === this.isRaised) return;
    const { gates, pauses } = this.parts;
    this.isRaised = isRaised;
    this.writeError = undefined;
    if (isRaised) {
      this.ignorePastWrites();
      pauses.begin("aof", "write", Infinity);
    } else {
      pauses.end("aof");
    }
    gates.refresh();
  }

  /** No client waits for a reply to the writes logged so far. */
  ignorePastWrites(): void {
    this.parts.changes.flush();
    this.#loggedWrites = this.parts.changes.loggedWrites;
  }

  /** An attempt to write the base has failed. */
  failed(reason: string): void {
    if (!this.isRaised) return;
    this.writeError = reason;
    this.parts.gates.refresh();
    this.parts.pauses.end("aof");
  }
}
