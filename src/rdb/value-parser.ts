// Lets a generator parse one RDB value from input that arrives in chunks. The generator reads as if all bytes
// were present, and is suspended while they are not. This is much slower than the engine, so it serves only
// the rare values that the engine cannot process in bounded memory.
import {
  RDB_ENCODED,
  RDB_ENCODED_INT16,
  RDB_ENCODED_INT32,
  RDB_ENCODED_INT8,
  RDB_ENCODED_LZF,
  RDB_LENGTH_14,
  RDB_LENGTH_32,
  RDB_LENGTH_6,
  RDB_LENGTH_64,
} from "../../assembly/rdb/format.ts";
import { bytesOf } from "../base/byte-text.ts";
import { RdbError } from "./errors.ts";
import type { RdbCodec, RdbValue } from "./sink.ts";

/** Yields the number of bytes that it needs to continue. */
export type Parse<T = void> = Generator<number, T, void>;

/** The start of a string that is not encoded as an integer. */
export interface TextHead {
  readonly length: number;
  /** The number of bytes that follow, if the string is compressed. */
  readonly packedLength?: number;
}

const NOTHING = new Uint8Array(0);

/** Returned bytes are valid until the next read. All methods throw RdbError. */
export class ValueParser implements RdbValue {
  needed = 1;
  #bytes: Uint8Array = NOTHING;
  #at = 0;
  readonly #parse: Parse;

  constructor(parse: (input: ValueParser) => Parse) {
    this.#parse = parse(this);
  }

  feed(bytes: Uint8Array): number {
    this.#bytes = bytes;
    this.#at = 0;
    this.needed = this.#parse.next().value ?? 0;
    this.#bytes = NOTHING;
    return this.#at;
  }

  abandon(): void {}

  *bytes(length: number): Parse<Uint8Array> {
    while (this.#bytes.length - this.#at < length) yield length;
    return this.#bytes.subarray(this.#at, (this.#at += length));
  }

  /** Passes `length` bytes to `visit` as they arrive, without buffering them. */
  *stream(length: number, visit?: (bytes: Uint8Array) => void): Parse {
    for (let left = length; left > 0;) {
      while (this.#at === this.#bytes.length) yield 1;
      const bytes = yield* this.bytes(Math.min(left, this.#bytes.length - this.#at));
      left -= bytes.length;
      visit?.(bytes);
    }
  }

  *byte(): Parse<number> {
    return (yield* this.bytes(1))[0]!;
  }

  /** Reads a number in the length encoding. A number above 2^53 is rounded. */
  *length(): Parse<number> {
    return yield* this.#lengthFrom(yield* this.byte());
  }

  /** Like `length`, and exact for all 64 bits. */
  *longLength(): Parse<bigint> {
    const first = yield* this.byte();
    return first === RDB_LENGTH_64
      ? (yield* this.#view(8)).getBigUint64(0)
      : BigInt(yield* this.#lengthFrom(first));
  }

  *stringHead(): Parse<TextHead | { readonly integer: number }> {
    const first = yield* this.byte();
    if (first >> 6 !== RDB_ENCODED) return { length: yield* this.#lengthFrom(first) };
    switch (first & 63) {
      case RDB_ENCODED_INT8:
        return { integer: (yield* this.#view(1)).getInt8(0) };
      case RDB_ENCODED_INT16:
        return { integer: (yield* this.#view(2)).getInt16(0, true) };
      case RDB_ENCODED_INT32:
        return { integer: (yield* this.#view(4)).getInt32(0, true) };
      case RDB_ENCODED_LZF:
        return { packedLength: yield* this.length(), length: yield* this.length() };
      default:
        throw new RdbError(`unknown string encoding ${first & 63}`);
    }
  }

  /** Returns a copy of the next string. */
  *string(codec: RdbCodec): Parse<Uint8Array> {
    const head = yield* this.stringHead();
    return "integer" in head ? bytesOf(String(head.integer)) : (yield* this.text(head, codec)).slice();
  }

  /** Reads the bytes that follow a string's head, and decompresses them if necessary. */
  *text({ length, packedLength }: TextHead, codec: RdbCodec): Parse<Uint8Array> {
    if (Math.max(length, packedLength ?? 0) > codec.longestString)
      throw new RdbError(`string length ${length} exceeds the limit`);
    if (packedLength === undefined) return yield* this.bytes(length);
    const whole = codec.decompress(yield* this.bytes(packedLength), length);
    if (whole === undefined) throw new RdbError("invalid LZF compressed string");
    return whole;
  }

  *skipString(): Parse {
    const head = yield* this.stringHead();
    if ("length" in head) yield* this.stream(head.packedLength ?? head.length);
  }

  *#lengthFrom(first: number): Parse<number> {
    if (first >> 6 === RDB_LENGTH_6) return first;
    if (first >> 6 === RDB_LENGTH_14) return ((first & 63) << 8) | (yield* this.byte());
    if (first === RDB_LENGTH_32) return (yield* this.#view(4)).getUint32(0);
    if (first === RDB_LENGTH_64) return Number((yield* this.#view(8)).getBigUint64(0));
    throw new RdbError(`unknown length encoding ${first}`);
  }

  *#view(length: number): Parse<DataView> {
    const { buffer, byteOffset } = yield* this.bytes(length);
    return new DataView(buffer, byteOffset, length);
  }
}
