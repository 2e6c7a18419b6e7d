// A model of a scalable Bloom filter, in big integers and without the engine's shortcuts. It also encodes the
// filter's RDB form and the header of BF.LOADCHUNK.
import { doubleField, integerField, moduleForm, textField } from "../rdb/module-forms.ts";

export const EXACT_SIZE = 1;
export const WIDE_HASHES = 4;
export const NON_SCALING = 8;

const littleEndian = (bytes: Uint8Array): bigint =>
  bytes.reduceRight((sum, byte) => (sum << 8n) | BigInt(byte), 0n);

function murmur64(bytes: Uint8Array, seed: bigint): bigint {
  const times = (value: bigint): bigint => BigInt.asUintN(64, value * 0xc6a4a7935bd1e995n);
  const fold = (value: bigint): bigint => value ^ (value >> 47n);
  let hash = seed ^ times(BigInt(bytes.length));
  for (let at = 0; at < bytes.length; at += 8) {
    const word = littleEndian(bytes.subarray(at, at + 8));
    hash = times(hash ^ (at + 8 <= bytes.length ? times(fold(times(word))) : word));
  }
  return fold(times(fold(hash)));
}

function murmur32(bytes: Uint8Array, seed: bigint): bigint {
  const times = (value: bigint): bigint => BigInt.asUintN(32, value * 0x5bd1e995n);
  const fold = (value: bigint, by: bigint): bigint => value ^ (value >> by);
  let hash = seed ^ BigInt(bytes.length);
  for (let at = 0; at < bytes.length; at += 4) {
    const word = littleEndian(bytes.subarray(at, at + 4));
    hash = at + 4 <= bytes.length ? times(hash) ^ times(fold(times(word), 24n)) : times(hash ^ word);
  }
  return fold(times(fold(hash, 13n)), 15n);
}

export interface SubFilter {
  capacity: number;
  errorRate: number;
  hashes: number;
  bitsPerItem: number;
  bits: number;
  log2Bits: number;
  bitmap: Buffer;
  items: number;
}

export class BloomModel {
  readonly subFilters: SubFilter[] = [];
  items = 0;

  constructor(
    errorRate: number,
    capacity: number,
    public expansion = 2,
    public options = EXACT_SIZE | WIDE_HASHES,
  ) {
    this.#grow(capacity, Math.min(errorRate, 0.25) / (options & NON_SCALING ? 1 : 2));
  }

  has(item: Uint8Array): boolean {
    return this.subFilters.some((filter) =>
      this.#bitsOf(item, filter).every((bit) => filter.bitmap[bit >> 3]! & (1 << (bit & 7))),
    );
  }

  add(item: Uint8Array): boolean | "full" {
    if (this.has(item)) return false;
    const last = this.subFilters.at(-1)!;
    if (last.items >= last.capacity) {
      if (this.options & NON_SCALING) return "full";
      this.#grow(last.capacity * this.expansion, last.errorRate / 2);
    }
    const filter = this.subFilters.at(-1)!;
    for (const bit of this.#bitsOf(item, filter)) filter.bitmap[bit >> 3]! |= 1 << (bit & 7);
    filter.items++;
    this.items++;
    return true;
  }

  /** Versions below 4 omit the expansion, and version 1 also the options. */
  rdbForm(version = 4): number[] {
    const totals = [this.items, this.subFilters.length, this.options, this.expansion];
    const fields = this.subFilters.flatMap((filter) => [
      integerField(filter.capacity),
      doubleField(filter.errorRate),
      integerField(filter.hashes),
      doubleField(filter.bitsPerItem),
      integerField(filter.bits),
      integerField(filter.log2Bits),
      textField(filter.bitmap.toString("latin1")),
      integerField(filter.items),
    ]);
    const kept = totals.slice(0, version >= 4 ? 4 : Math.min(version + 1, 3));
    return moduleForm("MBbloom--", version, [...kept.map(integerField), ...fields]);
  }

  header(): Buffer {
    const header = Buffer.alloc(20 + 53 * this.subFilters.length);
    let at = header.writeBigUInt64LE(BigInt(this.items));
    for (const value of [this.subFilters.length, this.options, this.expansion])
      at = header.writeUInt32LE(value, at);
    for (const filter of this.subFilters) {
      for (const value of [filter.bitmap.length, filter.bits, filter.items])
        at = header.writeBigUInt64LE(BigInt(value), at);
      at = header.writeDoubleLE(filter.errorRate, at);
      at = header.writeDoubleLE(filter.bitsPerItem, at);
      at = header.writeUInt32LE(filter.hashes, at);
      at = header.writeBigUInt64LE(BigInt(filter.capacity), at);
      at = header.writeUInt8(filter.log2Bits, at);
    }
    return header;
  }

  #bitsOf(item: Uint8Array, { hashes, bits, log2Bits }: SubFilter): number[] {
    const [hash, seed] =
      this.options & WIDE_HASHES ? [murmur64, 0xc6a4a7935bd1e995n] : [murmur32, 0x9747b28cn];
    const first = hash(item, seed);
    const step = hash(item, first);
    const modulus = BigInt(log2Bits === 0 ? bits : 2 ** log2Bits);
    return Array.from({ length: hashes }, (_, i) =>
      Number(BigInt.asUintN(64, first + BigInt(i) * step) % modulus),
    );
  }

  #grow(requested: number, errorRate: number): void {
    const bitsPerItem = -Math.log(errorRate) / 0.480453013918201;
    const needed = requested * bitsPerItem;
    const log2Bits = this.options & EXACT_SIZE ? 0 : Math.floor(needed).toString(2).length;
    const used = log2Bits === 0 ? Math.floor(needed) : 2 ** log2Bits;
    const capacity = requested + (log2Bits === 0 ? 0 : Math.floor(Math.floor(used - needed) / bitsPerItem));
    const bits = Math.ceil(used / 64) * 64;
    // oxlint-disable-next-line approx-constant -- RedisBloom uses these 15 digits
    const hashes = Math.ceil(0.693147180559945 * bitsPerItem);
    const bitmap = Buffer.alloc(bits / 8);
    this.subFilters.push({ capacity, errorRate, hashes, bitsPerItem, bits, log2Bits, bitmap, items: 0 });
  }
}
