// Describes what a target must provide for a source, so that a copy can be refused before its first write.
import { SLOT_COUNT } from "../../../assembly/abi.ts";
import { joinBytes } from "../../base/copies.ts";
import { addCount } from "../../base/numbers.ts";
import { nowMs } from "../../io/clock.ts";
import type { CopiedShard } from "../deployment.ts";
import { keySlot, type SlotLayout } from "../key-slots.ts";
import type { KeySink, PieceSink, PiecesType, SourceKey } from "../model.ts";
import { CommandCursor } from "../resp-cursor.ts";
import { Compressibility } from "./compressibility.ts";
import { Libraries } from "./libraries.ts";
import { isMarkerKey } from "./marker.ts";
import { measurePayload, versionOfPayload } from "./payload-size.ts";

/** A server may keep a collection of up to this many elements in a compact encoding. */
const COMPACT_ELEMENTS = 1024;
/** The two ends of a list are never compressed, and have at least about this size. */
const LIST_END_BYTES = 8192;

/** The quantities from which capacity.ts estimates memory. Each array is indexed by slot. */
export interface SlotUsage {
  readonly keys: Float64Array;
  /** The uncompressed bytes of keys and values. */
  readonly dataBytes: Float64Array;
  /** The elements of large sets, sorted sets and hashes. */
  readonly elements: Float64Array;
  /** The part of `dataBytes` that a server saves if it compresses long lists. */
  readonly compressibleBytes: Float64Array;
}

/** The key that has the greatest value of some quantity. */
export interface Extreme {
  readonly key: Uint8Array;
  readonly value: number;
}

/** The optional fields are known only for a source that can be read in advance. */
export interface Needs {
  /** The number of keys, by database of the target. */
  readonly keysByDatabase: ReadonlyMap<number, number>;
  /** The size of the data, such as the `used_memory_dataset` of a live source. 0 if it is unknown. */
  readonly bytes: number;
  /** The server that has reported `bytes`. */
  readonly reporter?: Pick<CopiedShard, "product" | "version"> | undefined;
  /** Takes precedence over `bytes`. */
  readonly bySlot?: SlotUsage;
  /** The code of each function library as a byte string, by name. */
  readonly libraries?: ReadonlyMap<string, string>;
  /** A hash with field expiries. */
  readonly fieldExpiryKey?: Uint8Array | undefined;
  /** The length of the longest string, element or payload. */
  readonly longestBulk?: Extreme | undefined;
  /** The RDB version of the newest payload. */
  readonly newestPayload?: Extreme | undefined;
}

/** Measures a source. Keys that have expired need nothing. */
export class NeedsSink implements Needs, Omit<KeySink, "unsupported"> {
  readonly keysByDatabase = new Map<number, number>();
  readonly bySlot: SlotUsage = {
    keys: new Float64Array(SLOT_COUNT),
    dataBytes: new Float64Array(SLOT_COUNT),
    elements: new Float64Array(SLOT_COUNT),
    compressibleBytes: new Float64Array(SLOT_COUNT),
  };
  readonly libraries = new Libraries();
  /** The number of keys, including the expired keys. */
  keys = 0;
  expiredKeys = 0;
  bytes = 0;
  fieldExpiryKey: Uint8Array | undefined;
  longestBulk: Extreme | undefined;
  newestPayload: Extreme | undefined;
  readonly #lists = new Compressibility();

  /** @param startedAtMs the time on the target's clock */
  constructor(
    private readonly startedAtMs = nowMs(),
    private readonly target: SlotLayout = {},
  ) {}

  wants({ key }: SourceKey): boolean {
    return !isMarkerKey(key);
  }

  /** Throws an OperatorError if two libraries have the same name and different code. */
  library(code: Uint8Array): void {
    this.libraries.add(code);
  }

  string(key: SourceKey, value: Uint8Array): void {
    this.longestBulk = greater(this.longestBulk, key.key, value.length);
    this.#add(key, value.length, 0);
  }

  payload(key: SourceKey, blocks: readonly Uint8Array[]): void {
    const length = blocks.reduce((sum, block) => sum + block.length, 0);
    const { dataBytes, elements, isList } = measurePayload(blocks, length);
    this.longestBulk = greater(this.longestBulk, key.key, length);
    this.newestPayload = greater(this.newestPayload, key.key, versionOfPayload(blocks, length));
    const isLongList = isList && dataBytes > LIST_END_BYTES;
    this.#add(key, dataBytes, elements, isLongList ? this.#compressedBytes(blocks) : dataBytes);
  }

  pieces(source: SourceKey, type: PiecesType): PieceSink {
    const key = new Uint8Array(source.key);
    let [dataBytes, compressedBytes, items, longest] = [0, 0, 0, 0];
    return {
      add: (requests) => {
        const earlierBytes = dataBytes;
        for (const cursor = new CommandCursor(requests); cursor.nextCommand();) {
          if (cursor.is("HPEXPIREAT")) {
            this.fieldExpiryKey ??= key;
            continue;
          }
          cursor.nextArgument(); // the key
          for (; cursor.nextArgument(); items++) {
            // The entries of a stream usually share their field names, so only the ID and the values count.
            if (type !== "stream" || cursor.argumentsLeft % 2 === 0) dataBytes += storedBytes(cursor);
            longest = Math.max(longest, cursor.to - cursor.from);
          }
        }
        if (type === "list") compressedBytes += (dataBytes - earlierBytes) * this.#lists.ratioOf(requests);
      },
      end: () => {
        // The limit of a bulk also applies to the result of APPEND.
        this.longestBulk = greater(this.longestBulk, key, type === "string" ? dataBytes : longest);
        if (type === "list") this.#add({ ...source, key }, dataBytes + items, 0, compressedBytes);
        else if (type === "string" || type === "stream") this.#add({ ...source, key }, dataBytes + items, 0);
        else this.#add({ ...source, key }, dataBytes, type === "set" ? items : items / 2);
      },
    };
  }

  ready(): Promise<void> {
    return Promise.resolve();
  }

  #compressedBytes(blocks: readonly Uint8Array[]): number {
    const payload = joinBytes(blocks);
    return payload.length * this.#lists.ratioOf(payload);
  }

  #add(
    { database, key, expireAtMs }: SourceKey,
    valueBytes: number,
    elements: number,
    compressedBytes = valueBytes,
  ): void {
    this.keys++;
    // The writer selects the database of an expired key too, to remove an older key of that name.
    addCount(this.keysByDatabase, database);
    if (expireAtMs !== undefined && expireAtMs < this.startedAtMs) {
      this.expiredKeys++;
      return;
    }
    const slot = keySlot(this.target, database, key);
    this.bytes += key.length + valueBytes;
    this.bySlot.keys[slot]!++;
    this.bySlot.dataBytes[slot]! += key.length + valueBytes;
    this.bySlot.compressibleBytes[slot]! += Math.max(
      0,
      valueBytes - Math.max(compressedBytes, LIST_END_BYTES),
    );
    if (elements > COMPACT_ELEMENTS) this.bySlot.elements[slot]! += elements;
  }
}

const greater = (known: Extreme | undefined, key: Uint8Array, value: number): Extreme =>
  known !== undefined && known.value >= value ? known : { key: new Uint8Array(key), value };

const MAX_NUMBER_LENGTH = 24;

/** A number is stored in binary form, in about half of its length. */
function storedBytes({ bytes, from, to }: CommandCursor): number {
  const length = to - from;
  const last = bytes[to - 1]!;
  const first = bytes[from]!;
  const isNumeric = length <= MAX_NUMBER_LENGTH && isDigit(last) && (isDigit(first) || first === MINUS);
  return isNumeric ? length / 2 : length;
}

const MINUS = 45;
const isDigit = (byte: number): boolean => byte >= 48 && byte <= 57;
