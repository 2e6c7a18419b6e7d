// In-process fuzzers for the RDB file reader.
//
// - `RdbFileFuzzer` generates malformed files with a valid checksum. The reader must either reject a file
//   with a proper error or load consistent values.
// - `RdbChecksumFuzzer` corrupts files after the checksum is computed. The reader must reject every such
//   file.
import { encodeHeader } from "../../../src/rdb/header.ts";
import { codecOf, KeyspaceSink } from "../../../src/rdb/keyspace-sink.ts";
import { RdbReader } from "../../../src/rdb/reader.ts";
import { isDataError } from "../../../src/server/persistence/load-errors.ts";
import { InProcess } from "../engine/inprocess.ts";
import { Random } from "../random.ts";
import { text } from "../rdb/rdbforms.ts";
import { type Fuzzer, drainLazyFree, usedWhenEmpty } from "./fuzzer.ts";
import { mutated } from "./mutations.ts";
import { checkValue } from "./probes.ts";
import { Seeds } from "./seeds.ts";

const STRIDE = 6007;
const DATABASES = 16;
const CHECKSUM = 8;

/** RDB opcodes with valid and invalid operands, for insertion before keys. */
const OPCODES: readonly (readonly number[])[] = [
  [250, ...text("redis-ver"), ...text("7.0.15")],
  [250, ...text("repl-offset"), ...text("-99999999999999999999")],
  [250, 0xc0, 1, 0xc2, 255, 255, 255, 127],
  [251, 3, 1],
  [251, 0x81, 255, 255, 255, 255, 255, 255, 255, 255, 1],
  [251, 0x80, 255, 255, 255, 255, 0x80, 255, 255, 255, 255],
  [254, 0],
  [254, 0x40, 15],
  [254, 0x80, 0, 0, 255, 255],
  [252, 0, 0, 0, 0, 0, 0, 0, 0],
  [252, 255, 255, 255, 255, 255, 255, 255, 127],
  [252, 255, 255, 255, 255, 255, 255, 255, 255],
  [253, 255, 255, 255, 127],
  [248, 0x81, 0, 255, 255, 255, 255, 255, 255, 255],
  [249, 255],
  [244, 1, 2, 3],
  [245, 0],
  [247, 1, 2, 3],
  [255],
];
const SLOT_IMPORT = Uint8Array.of(243, ...text("job"), 1, 5, 9);
const KEY_METADATA = Uint8Array.of(243, 1, 1, 2, 3, 4, 2, 7, 5, ...text("meta"), 0);

export class RdbFileFuzzer implements Fuzzer {
  readonly executor = new InProcess({ protocol: 2 });

  readonly #seeds: Seeds;

  constructor(readonly seed: number) {
    this.#seeds = new Seeds(this.executor, new Random(seed), () => {});
    drainLazyFree(this.executor);
  }

  /** Returns the file for case `index`. */
  file(index: number): Uint8Array {
    const random = new Random(this.seed + index * STRIDE);
    const other = this.body(random);
    const body = this.body(random);
    const wrong = mutated(random, body, other);
    return this.withChecksum(
      Buffer.concat([wrong, random.chance(0.9) ? Buffer.from([255]) : Buffer.alloc(0)]),
    );
  }

  /** Returns the bytes with their CRC-64 appended. */
  protected withChecksum(whole: Uint8Array): Buffer {
    const all = Buffer.concat([whole, Buffer.alloc(CHECKSUM)]);
    all.writeBigUInt64LE(this.executor.rdb.crc64(0n, whole), whole.length);
    return all;
  }

  run(index: number): boolean {
    const random = new Random(this.seed + index * STRIDE + 1);
    const file = this.file(index);
    const isLoaded = this.#load(file, random);
    if (isLoaded) this.#check();
    for (let database = 0; database < DATABASES; database++)
      if (this.executor.keys.databases.size(database) > 0) this.executor.keys.databases.flush(database);
    drainLazyFree(this.executor);
    return isLoaded;
  }

  #check(): void {
    const names: Uint8Array[] = [];
    this.executor.keys.databases.scan(0n, Infinity, (key) => names.push(this.executor.memory.copy(key)));
    for (const name of names) checkValue(this.executor, name);
  }

  end(): number {
    return usedWhenEmpty(this.executor);
  }

  /** Feeds the file to the reader in chunks of random size. Returns false if the reader rejects the file. */
  #load(file: Uint8Array, random: Random): boolean {
    const { memory, keys, rdb } = this.executor;
    const parts = { memory, keys, rdb, loadedDatabases: DATABASES };
    const shouldKeep = (): boolean => random.chance(0.9);
    const keepsFromMs = random.chance(0.3) ? undefined : random.pick([0, this.executor.memory.nowMs]); // if set, keys that expire later may be loaded in bulk, without a `shouldKeep` call
    const sink = new KeyspaceSink(parts, { aux: () => {}, shouldKeep, keepsFromMs });
    const reader = new RdbReader(sink, codecOf(rdb));
    const longest = random.pick([1, 7, 100, 1e6]);
    try {
      for (let at = 0; at < file.length;) {
        const length = random.between(1, longest);
        reader.feed(file.subarray(at, at + length));
        at += length;
      }
      reader.finish();
      return true;
    } catch (error) {
      if (!isDataError(error)) throw error;
      reader.abandon();
      return false;
    } finally {
      memory.database = 0;
    }
  }

  protected body(random: Random): Uint8Array {
    const values = Array.from({ length: random.pick([1, 1, 2, 3, 6]) }, () => this.#seeds.any(random));
    // Valkey's version suits only files without Redis's newer types.
    const isValkey = values.every(([type]) => type! <= 22) && random.chance(0.3);
    const parts = [encodeHeader(isValkey ? 80 : random.pick([3, 5, 9, 10, 11, 12, 13, 14]))];
    if (random.chance(isValkey ? 0.3 : 0.05)) parts.push(isValkey ? SLOT_IMPORT : KEY_METADATA);
    const opcodeChance = random.pick([0, 0.3]); // many opcodes end the load before it reaches a value
    for (const [i, value] of values.entries()) {
      while (random.chance(opcodeChance)) parts.push(Uint8Array.from(random.pick(OPCODES)));
      parts.push(value.subarray(0, 1), Uint8Array.from(text(`key${i}`)), value.subarray(1));
    }
    return Buffer.concat(parts);
  }
}

export class RdbChecksumFuzzer extends RdbFileFuzzer {
  override file(index: number): Uint8Array {
    const random = new Random(this.seed + index * STRIDE);
    const body = Buffer.concat([this.body(random), Buffer.from([255])]);
    body.set(encodeHeader(random.pick([10, 14, 80]))); // old versions have no checksum
    const whole = this.withChecksum(body);
    const damaged = Buffer.from(mutated(random, whole, whole));
    // The checksum cannot detect a mutation that changed nothing, zeroed the checksum (which disables
    // verification) or changed the version header. In those cases, truncate the intact file instead.
    const isDetectable = !damaged.equals(whole) && damaged.subarray(-CHECKSUM).some((byte) => byte !== 0);
    return isDetectable && damaged.subarray(0, 9).equals(whole.subarray(0, 9))
      ? damaged
      : whole.subarray(0, -1);
  }

  override run(index: number): boolean {
    if (super.run(index)) throw new Error("a corrupted file was loaded");
    return false;
  }
}
