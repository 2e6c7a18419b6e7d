// Builds a reply outside the reply arena, because other clients are served between its steps.
import { rowCountOf, type Rows, type Steps } from "../../engine/series/model.ts";
import type { Reading } from "../../engine/series/reading.ts";
import { GrowingBytes } from "../../resp/growing-bytes.ts";
import { Reply } from "../../resp/reply.ts";
import { fail } from "./words.ts";

/** Above the text of the most rows that a request may collect. Only keys and labels can reach it. */
const MAX_REPLY_BYTES = 512 * 2 ** 20;

class LimitedBytes extends GrowingBytes {
  override reserve(length: number): void {
    if (this.end + length > MAX_REPLY_BYTES)
      fail(`the reply exceeds ${MAX_REPLY_BYTES >> 20} MiB: use a narrower filter or fewer labels`);
    super.reserve(length);
  }
}

export class Output {
  readonly #arena = new LimitedBytes(256);
  readonly reply = new Reply(this.#arena);

  constructor(
    readonly reading: Reading,
    protocol: 2 | 3,
  ) {
    this.reply.protocol = protocol;
  }

  get bytes(): Uint8Array {
    return this.#arena.bytes.subarray(0, this.#arena.end);
  }

  /** Writes an array of rows. */
  rows(rows: Rows, isReverse: boolean, isNested = false): Steps<void> {
    this.reply.array(rowCountOf(rows));
    return this.reading.write(rows, { protocol: this.reply.protocol, isReverse, isNested }, this.#arena);
  }

  /** Writes the only row, or an empty array if there is none. */
  sample(rows: Rows): Steps<void> {
    if (rows.bytes.length === 0) this.reply.array(0);
    return this.reading.write(rows, { protocol: this.reply.protocol, isReverse: false }, this.#arena);
  }
}

/** Runs all steps at once. */
export function finish<Result>(steps: Steps<Result>): Result {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}
