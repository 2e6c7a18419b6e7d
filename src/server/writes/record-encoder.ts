// Encodes the log records that are not a copy of a request's bytes: the commands of scripts, and commands that
// their handler rewrites. Short records share one buffer, so a record is valid only until the next one.
import { isAscii } from "../../base/ascii.ts";
import type { Args } from "../../engine/args.ts";
import { bulkBytes, head, headerLength, writeAscii, writeBulk } from "../../resp/encode.ts";
import type { Slice } from "../../resp/reply.ts";

/** One argument of a record. Strings are encoded as UTF-8. */
export type RecordPart = string | Slice | Uint8Array;

const ARRAY = 42;
/** A larger record gets a buffer of its own. */
const SHARED_BYTES = 512;

const utf8 = new TextEncoder();

export class RecordEncoder {
  readonly #shared = new Uint8Array(SHARED_BYTES);
  /** Views of the shared buffer, by length. */
  readonly #views = Array<Uint8Array | undefined>(SHARED_BYTES + 1).fill(undefined);

  constructor(private readonly args: Args) {}

  /** Encodes the request in the argv table. */
  encodeArguments(): Uint8Array {
    const { args } = this;
    const { buffer, count } = args;
    let size = headerLength(count);
    for (let i = 0; i < count; i++) size += bulkBytes(args.length(i));
    const record = this.#allocate(size);
    let at = head(record, 0, ARRAY, count);
    for (let i = 0; i < count; i++) at = writeBulk(record, at, buffer, args.ptr(i), args.length(i));
    return record;
  }

  encodeParts(given: readonly RecordPart[]): Uint8Array {
    const parts = given.some(isNonAsciiText)
      ? given.map((part) => (typeof part === "string" ? utf8.encode(part) : part))
      : given;
    let size = headerLength(parts.length);
    for (const part of parts) size += bulkBytes(part.length);
    const record = this.#allocate(size);
    let at = head(record, 0, ARRAY, parts.length);
    for (const part of parts) {
      if (typeof part === "string") at = writeAscii(record, at, part);
      else if (part instanceof Uint8Array) at = writeBulk(record, at, part, 0, part.length);
      else at = writeBulk(record, at, this.args.buffer, part.ptr, part.length);
    }
    return record;
  }

  #allocate(size: number): Uint8Array {
    if (size > SHARED_BYTES) return new Uint8Array(size);
    return (this.#views[size] ??= this.#shared.subarray(0, size));
  }
}

function isNonAsciiText(part: RecordPart): boolean {
  return typeof part === "string" && !isAscii(part);
}
