// The slow log: the last requests that took longer than `slowlog-log-slower-than`, newest first.

import type { SlowEntries, SlowEntry } from "../../commands/administration.ts";

/** Arguments kept of one request, the last of them a note on how many more there were. */
const MAX_ARGUMENTS = 32;
/** Bytes kept of one argument. */
const MAX_ARGUMENT_BYTES = 128;

/** The arguments of a request as they can be copied. */
export interface SlowlogArgs {
  readonly count: number;
  /** In place: one may be hundreds of megabytes long, and little of it is kept. */
  view(index: number): Uint8Array;
  /** Secrets are not kept. */
  isRedacted(index: number): boolean;
}

export class Slowlog implements SlowEntries {
  /** Microseconds; -1 = nothing is logged, 0 = everything. */
  thresholdUs = 10_000;
  #limit = 128;
  #entries: SlowEntry[] = [];
  #nextId = 0;

  get length(): number {
    return this.#entries.length;
  }

  /** How many are kept. */
  set limit(count: number) {
    this.#limit = count;
    this.#entries.length = Math.min(this.#entries.length, count);
  }

  /** Whether a request of this duration is to be added: the one check the hot path makes. */
  isSlow(us: number): boolean {
    return this.thresholdUs >= 0 && us >= this.thresholdUs;
  }

  add(args: SlowlogArgs, us: number, nowMs: number, address: string, clientName: string): void {
    this.addTruncated(truncateArgs(args), us, nowMs, address, clientName);
  }

  /** @param args what `truncateArgs` made of them */
  addTruncated(
    args: readonly Uint8Array[],
    us: number,
    nowMs: number,
    address: string,
    clientName: string,
  ): void {
    if (this.#limit === 0) return;
    const entry = {
      id: this.#nextId++,
      atSeconds: Math.floor(nowMs / 1000),
      us: Math.floor(us),
      args,
      address,
      clientName,
    };
    this.#entries.unshift(entry);
    if (this.#entries.length > this.#limit) this.#entries.length = this.#limit;
  }

  newest(count: number): readonly SlowEntry[] {
    return this.#entries.slice(0, count);
  }

  reset(): void {
    this.#entries = [];
  }
}

const encoder = new TextEncoder();
const REDACTED = encoder.encode("(redacted)");

/** What is kept of arguments. */
export function truncateArgs(args: SlowlogArgs): readonly Uint8Array[] {
  const shown = args.count > MAX_ARGUMENTS ? MAX_ARGUMENTS - 1 : args.count;
  const kept = Array.from({ length: shown }, (_, i) =>
    args.isRedacted(i) ? REDACTED : truncateArgument(args.view(i)),
  );
  if (shown < args.count) kept.push(encoder.encode(`... (${args.count - shown} more arguments)`));
  return kept;
}

function truncateArgument(bytes: Uint8Array): Uint8Array {
  if (bytes.length <= MAX_ARGUMENT_BYTES) return bytes.slice();
  const note = encoder.encode(`... (${bytes.length - MAX_ARGUMENT_BYTES} more bytes)`);
  const kept = new Uint8Array(MAX_ARGUMENT_BYTES + note.length);
  kept.set(bytes.subarray(0, MAX_ARGUMENT_BYTES));
  kept.set(note, MAX_ARGUMENT_BYTES);
  return kept;
}
