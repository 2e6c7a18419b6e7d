// An instance of the engine outside a node. It validates RDB values and converts them between encodings.
import * as abi from "../../../assembly/abi.ts";
import { RDB_PAYLOAD_FOOTER, RDB_TYPE_MODULE, RDB_VERSION } from "../../../assembly/rdb/format.ts";
import { type EngineCommand, engine } from "../../engine/exports.ts";
import type { IncomingValue } from "../../engine/incoming.ts";
import { InnerRequests, type Word } from "../../engine/inner.ts";
import { Keys } from "../../engine/keys.ts";
import { Memory } from "../../engine/memory.ts";
import { Rdb } from "../../engine/rdb.ts";
import { RequestArena } from "../../engine/request-memory.ts";
import { randomFraction, randomWords } from "../../io/random.ts";
import { refusedValue } from "../../rdb/errors.ts";
import { codecOf } from "../../rdb/keyspace-sink.ts";
import type { RdbCodec } from "../../rdb/sink.ts";

/** Conversions use a staging database, which leaves the regular databases to other users of the engine. */
const SCRATCH_DATABASE = abi.IMPORTING_DATABASE;
const SCRATCH_KEY = new Uint8Array(0);
const RELEASE_BUDGET = 100_000;

/** Without limits, the engine would expand every compact value into a table. These are a server's defaults. */
const ENCODING_LIMITS = [
  [abi.STATE_LIST_MAX_LISTPACK_SIZE, -2],
  [abi.STATE_HASH_MAX_ENTRIES, 512],
  [abi.STATE_HASH_MAX_VALUE, 64],
  [abi.STATE_SET_MAX_INTSET, 512],
  [abi.STATE_SET_MAX_ENTRIES, 128],
  [abi.STATE_SET_MAX_VALUE, 64],
  [abi.STATE_ZSET_MAX_ENTRIES, 128],
  [abi.STATE_ZSET_MAX_VALUE, 64],
] as const;

export class ValueEngine {
  readonly memory = new Memory({ seed: randomWords() });
  readonly keys = new Keys(this.memory, randomFraction);
  readonly rdb = new Rdb(this.memory);
  readonly codec: RdbCodec = codecOf(this.rdb);
  #requests: InnerRequests | undefined;

  constructor() {
    for (const [offset, limit] of ENCODING_LIMITS) this.memory.setU32(offset, limit);
  }

  /** Returns the idempotent ID that XADD … IDMPAUTO derives from an entry's fields and values. */
  contentId(fields: readonly Uint8Array[]): Uint8Array {
    this.#run(engine.hashFields, fields, 0);
    return this.memory.copy(this.memory.result());
  }

  /** Returns the RDB value of a t-digest as it is after a replayed estimate, which merges the buffer into the centroids. */
  compressDigest(key: Uint8Array, value: Uint8Array): Uint8Array {
    const estimate = (): void =>
      this.memory.withExpired(abi.EXPIRED_ALIVE, () =>
        this.#run(engine.tdigestQuantile, ["TDIGEST.QUANTILE", SCRATCH_KEY, "0"], 1),
      );
    const payload = this.convert(key, RDB_TYPE_MODULE, [value], RDB_VERSION, estimate)!;
    return payload.subarray(1, -RDB_PAYLOAD_FOOTER);
  }

  /** Discards the reply. */
  #run(command: EngineCommand, words: readonly Word[], keyAt: number): void {
    this.#requests ??= new InnerRequests(new RequestArena(this.memory));
    this.#requests.run(command, words, keyAt);
    this.memory.wasm.resetReply();
  }

  /**
   * Starts parsing a value, which the caller must `abandon` in the end. Any number of values can be open.
   * @param key names the value in errors
   * @param isKept false to use constant memory, at the price of not detecting duplicate elements
   */
  open(key: Uint8Array, type: number, isKept: boolean): IncomingValue {
    // Outside a node, no background task frees discarded values, so free them here.
    while (this.keys.reclaim.release(RELEASE_BUDGET));
    return this.rdb.incoming(SCRATCH_KEY, type, 0, isKept, (unsupported) => {
      throw refusedValue(key, unsupported);
    });
  }

  /**
   * Returns a DUMP payload for a server that reads RDB versions up to `version`, or undefined if the value is an
   * empty collection.
   * @param blocks a complete value, split at element boundaries
   * @param change called while the value is stored under SCRATCH_KEY
   */
  convert(
    key: Uint8Array,
    type: number,
    blocks: readonly Uint8Array[],
    version: number,
    change?: () => void,
  ): Uint8Array | undefined {
    const { memory } = this;
    const value = this.open(key, type, true);
    for (const block of blocks) value.feed(block);
    if (value.isEmpty) {
      value.abandon();
      return undefined;
    }
    value.store(SCRATCH_DATABASE);
    const { database } = memory;
    memory.database = SCRATCH_DATABASE;
    try {
      change?.();
      return this.rdb.dumpFor(version, SCRATCH_DATABASE, SCRATCH_KEY);
    } finally {
      this.keys.delete(SCRATCH_KEY);
      memory.database = database;
    }
  }
}
