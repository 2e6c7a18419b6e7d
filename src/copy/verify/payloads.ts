// Computes the digest of a DUMP payload. The engine loads the value, and read commands return its elements, so the
// result does not depend on the payload's encoding.
import * as abi from "../../../assembly/abi.ts";
import { RDB_PAYLOAD_FOOTER, RDB_TYPE_MODULE } from "../../../assembly/rdb/format.ts";
import { bytesOf } from "../../base/byte-text.ts";
import { joinBytes } from "../../base/copies.ts";
import { OperatorError } from "../../client/errors.ts";
import { ReplyArena } from "../../engine/arena.ts";
import { type EngineCommand, engine } from "../../engine/exports.ts";
import { InnerRequests, type Word } from "../../engine/inner.ts";
import { Keys } from "../../engine/keys.ts";
import { Memory } from "../../engine/memory.ts";
import { Rdb } from "../../engine/rdb.ts";
import { RequestArena } from "../../engine/request-memory.ts";
import { randomFraction, randomWords } from "../../io/random.ts";
import { keyText } from "../../rdb/errors.ts";
import { payloadVersion } from "../../rdb/payload.ts";
import { OUT_OF_MEMORY } from "../../resp/errors.ts";
import { RespCursor } from "../resp-cursor.ts";
import { CollectionDigester, type CollectionType } from "./collections.ts";
import { Digest } from "./digest.ts";
import type { ValueDigest } from "./model.ts";
import { type Ask, digestStream, type StreamBody } from "./streams.ts";
import { digestString } from "./strings.ts";

/** The engine has one key at a time. It has this name, unless its value is a module's. */
const KEY = bytesOf("value");
const RELEASE_BUDGET = 1_000_000;

interface Reading {
  readonly type: CollectionType;
  readonly command: EngineCommand;
  readonly words: readonly Word[];
}

function reading(type: CollectionType, command: EngineCommand, ...options: string[]): Reading {
  return { type, command, words: [bytesOf(command.export), KEY, ...options.map(bytesOf)] };
}

/** The command that returns all elements of a collection, by TYPE_ constant. */
const READINGS: ReadonlyMap<number, Reading> = new Map([
  [abi.TYPE_LIST, reading("list", engine.lrange, "0", "-1")],
  [abi.TYPE_SET, reading("set", engine.smembers)],
  [abi.TYPE_ZSET, reading("zset", engine.zrange, "0", "-1", "WITHSCORES")],
  [abi.TYPE_HASH, reading("hash", engine.hgetall)],
]);

/** Has an engine instance of its own, because a source calls its sink while it holds views of the decoder's memory. */
export class PayloadDigester {
  readonly #memory = new Memory({ seed: randomWords() });
  readonly #rdb = new Rdb(this.#memory);
  readonly #keys = new Keys(this.#memory, randomFraction);
  readonly #replies = new ReplyArena(this.#memory);
  readonly #requests = new InnerRequests(new RequestArena(this.#memory));

  /**
   * Throws an OperatorError if the payload is corrupt. The payload must not have expiring fields.
   * @param name the key, for error messages
   * @param body completes a payload that is a stream's skeleton
   */
  digest(name: Uint8Array, blocks: readonly Uint8Array[], body?: StreamBody): ValueDigest {
    const payload = blocks.length === 1 ? blocks[0]! : joinBytes(blocks);
    // A time series keeps its compaction rules only under its own name.
    const key = payload[0] === RDB_TYPE_MODULE ? name : KEY;
    try {
      // Old RDB files can contain empty collections, which no server loads.
      return this.#load(key, name, payload)
        ? this.#digestLoaded(key, body)
        : { type: "set", content: undefined };
    } catch (error) {
      if (error !== OUT_OF_MEMORY) throw error;
      throw new OperatorError(`the value of key ${keyText(name)} is too large to compare`);
    } finally {
      this.#keys.delete(key);
      while (this.#keys.reclaim.release(RELEASE_BUDGET));
    }
  }

  /** Returns false if the value is empty. */
  #load(key: Uint8Array, name: Uint8Array, payload: Uint8Array): boolean {
    const refuse = (): never => {
      throw new OperatorError(`the value of key ${keyText(name)} is corrupt`);
    };
    const type = this.#rdb.typeOfByte(payload[0]!, payloadVersion(payload));
    const value = this.#rdb.incoming(key, type, 0, true, refuse);
    value.feed(payload.subarray(1, -RDB_PAYLOAD_FOOTER));
    if (value.needed > 0) value.refuseAsDamaged();
    if (value.isEmpty) value.abandon();
    else value.store(0);
    return !value.isEmpty;
  }

  #digestLoaded(key: Uint8Array, body?: StreamBody): ValueDigest {
    const keys = this.#keys;
    const type = keys.type(key);
    const collection = READINGS.get(type);
    if (collection !== undefined) return this.#digestCollection(collection);
    if (type === abi.TYPE_STRING) return digestString(keys.bytesOf(keys.string(KEY)!));
    if (type === abi.TYPE_STREAM)
      return {
        type: "stream",
        content: digestStream(this.#ask, KEY, body?.lastId ?? keys.values.lastId(KEY), body?.entries),
      };
    return {
      type: "module",
      content: new Digest().mixNumber(type).mixBytes(this.#rdb.digestOf(keys.copyIn(key))),
    };
  }

  #digestCollection({ type, command, words }: Reading): ValueDigest {
    if (this.#keys.expiry.expiringHashes(0) > 0)
      throw new Error("a hash with expiring fields is not in pieces");
    const cursor = new RespCursor(this.#ask(command, words, 1));
    const digester = new CollectionDigester(type);
    digester.addAll(cursor, cursor.nextArray(), "after");
    return digester.finish();
  }

  readonly #ask: Ask = (command, words, keyAt) => {
    this.#replies.reset();
    this.#requests.run(command, words, keyAt);
    return this.#replies.written();
  };
}
