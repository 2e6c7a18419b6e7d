// The slow log: the latest requests that took longer than `slowlog-log-slower-than`, newest first.

import type { SlowEntries, SlowEntry } from "../../commands/administration.ts";

/** Includes the final note on the number of omitted arguments. */
const MAX_ARGUMENTS = 32;
const MAX_ARGUMENT_BYTES = 128;

export interface SlowlogArgs {
  readonly count: number;
  /** Must not copy: an argument may have hundreds of megabytes, and little of it is kept. */
  view(index: number): Uint8Array;
  isRedacted(index: number): boolean;
}

export class Slowlog implements SlowEntries {
  /** -1 logs nothing, 0 logs everything. */
  thresholdUs = 10_000;
  #limit = 128;
  #entries: SlowEntry[] = [];
  #nextId = 0;

  get length(): number {
    return this.#entries.length;
  }

  set limit(count: number) {
    this.#limit = count;
    this.#entries.length = Math.min(this.#entries.length, count);
  }

  isSlow(us: number): boolean {
    return this.thresholdUs >= 0 && us >= this.thresholdUs;
  }

  add(args: SlowlogArgs, us: number, nowMs: number, address: string, clientName: string): void {
    this.addTruncated(truncateArgs(args), us, nowMs, address, clientName);
  }

  /** @param args the result of `truncateArgs` */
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
