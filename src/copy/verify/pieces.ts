// Computes the digest of a value from the commands that would build it (see `PieceSink`).
import type { PieceSink, SplittableType } from "../model.ts";
import { RespCursor } from "../resp-cursor.ts";
import { CollectionDigester, type CollectionType, RecentElements } from "./collections.ts";
import { Digest } from "./digest.ts";
import type { ValueDigest } from "./model.ts";
import type { PayloadDigester } from "./payloads.ts";
import type { Periods } from "./periods.ts";
import { StringDigester } from "./strings.ts";

interface CommandDigester {
  /** Reads the `words` arguments that follow the key. */
  run(command: string, cursor: RespCursor, words: number): void;
  finish(): ValueDigest;
}

export function digestPieces(
  type: SplittableType,
  periods: Periods,
  onEnd: (value: ValueDigest) => void,
  onExpiredField?: () => void,
): PieceSink {
  const digester =
    type === "string"
      ? appends()
      : type === "hash"
        ? new HashCommands(periods, onExpiredField)
        : additions(type);
  return piecesInto(digester, onEnd);
}

/** @param name the key, for error messages */
export function digestStreamPieces(
  name: Uint8Array,
  payloads: PayloadDigester,
  onEnd: (value: ValueDigest) => void,
): PieceSink {
  const entries = new Digest();
  let lastId: Uint8Array;
  let skeleton: Uint8Array | undefined;
  const run: CommandDigester["run"] = (command, cursor, words) => {
    const first = cursor.nextBulk().bulk();
    if (command === "XSETID") lastId = first;
    if (command === "XADD") entries.mixBytes(first).mixNumber(words - 1);
    for (let i = 1; i < words; i++) {
      const { bytes, from, to } = cursor.nextBulk();
      if (command === "XADD") entries.mixBytes(bytes, from, to);
      else if (command === "RESTORE") skeleton = bytes.subarray(from, to);
    }
  };
  // A live stream that was deleted while it was read has no pieces.
  const finish = (): ValueDigest =>
    skeleton
      ? payloads.digest(name, [skeleton], { lastId, entries })
      : { type: "stream", content: undefined };
  return piecesInto({ run, finish }, onEnd);
}

function piecesInto(digester: CommandDigester, onEnd: (value: ValueDigest) => void): PieceSink {
  return {
    add(requests) {
      for (const cursor = new RespCursor(requests); !cursor.isAtEnd;) {
        const words = cursor.nextArray() - 2;
        const command = cursor.nextBulk().text();
        digester.run(command, cursor.nextBulk(), words);
      }
    },
    end: () => onEnd(digester.finish()),
  };
}

function appends(): CommandDigester {
  const string = new StringDigester();
  return {
    run: (_, cursor) => string.append(cursor.nextBulk().bulk()),
    finish: () => string.finish(),
  };
}

function additions(type: CollectionType): CommandDigester {
  const collection = new CollectionDigester(type, new RecentElements());
  return {
    run: (_, cursor, words) => collection.addAll(cursor, words, "before"),
    finish: () => collection.finish(),
  };
}

/** An HSET waits for the HPEXPIREAT commands that directly follow it, because an expiry decides a field's period. */
class HashCommands implements CommandDigester {
  readonly #hash = new CollectionDigester("hash", new RecentElements());
  #waiting: { readonly cursor: RespCursor; readonly words: number } | undefined;
  /** The expiry times of the waiting fields. */
  readonly #expiries = new Map<string, number>();

  constructor(
    private readonly periods: Periods,
    private readonly onExpiredField?: () => void,
  ) {}

  run(command: string, cursor: RespCursor, words: number): void {
    if (command === "HSET") {
      this.#addWaiting();
      this.#waiting = { cursor: new RespCursor(cursor.bytes, cursor.at), words };
      for (let i = 0; i < words; i++) cursor.nextBulk();
    } else if (command === "HPEXPIREAT") {
      // The arguments are: time, FIELDS, count, field...
      const expireAtMs = Number(cursor.nextBulk().text());
      cursor.nextBulk().nextBulk();
      for (let i = 3; i < words; i++) this.#expiries.set(cursor.nextBulk().text(), expireAtMs);
    } else throw new Error(`a piece of a hash contains the command ${command}`);
  }

  finish(): ValueDigest {
    this.#addWaiting();
    return this.#hash.finish();
  }

  #addWaiting(): void {
    if (this.#waiting === undefined) return;
    const { cursor, words } = this.#waiting;
    if (this.#expiries.size === 0) return this.#hash.addAll(cursor, words, "before");
    const unmatched = new Set(this.#expiries.keys());
    for (let i = 0; i < words; i += 2) {
      const field = new RespCursor(cursor.bytes, cursor.at).nextBulk().text();
      const expireAtMs = this.#expiries.get(field);
      if (expireAtMs === undefined) this.#hash.addAll(cursor, 2, "before");
      else this.#hash.addExpiringField(cursor, expireAtMs, this.periods);
      if ((expireAtMs ?? Infinity) < this.periods.startedAtMs) this.onExpiredField?.();
      unmatched.delete(field);
    }
    if (unmatched.size > 0) throw new Error("an HPEXPIREAT does not follow the HSET of its field");
    this.#expiries.clear();
  }
}
