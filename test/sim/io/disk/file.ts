// A simulated regular file: its content in the page cache, its content on disk, and the unsynced changes in
// between. A power failure follows the rules of ext4 with data=ordered:
//
// - Appends and truncations reach the disk in order. The last surviving append may end at any sector
//   boundary.
// - Overwritten sectors reach the disk independently of each other. A single sector is never torn.
// - The size may cover missing data only in the last block that was already allocated. That data reads as
//   zeros.
import { Content, copyWithoutTrailingZeros } from "./content.ts";

export const SECTOR_BYTES = 512;
export const BLOCK_BYTES = 4096;

interface Write {
  readonly kind: "write";
  readonly from: number;
  readonly to: number;
  /** The start of the data. The rest is zeros. */
  readonly bytes: Uint8Array;
}

/**
 * `lost` is a write whose fsync failed: the file has grown to `size`, but the data never reaches the disk.
 */
type Change = Write | { readonly kind: "truncate" | "lost"; readonly size: number };

/**
 * Returns how many of `count` ordered changes survive a power failure. None and all are the likeliest
 * results.
 */
export function survivorCount(count: number, random: () => number): number {
  const choice = random();
  if (choice < 0.4) return 0;
  return choice < 0.55 ? count : Math.floor(random() * (count + 1));
}

export class File {
  cache = new Content();
  /** 1 while a directory contains the file, otherwise 0. */
  linkCount = 0;
  /** Number of failed fsyncs. Like Linux, the simulator reports a failure once on every open descriptor. */
  errorCount = 0;
  readonly #durable = new Content();
  #unsynced: Change[] = [];
  /** Number of changes before the first element of `#unsynced`. */
  #settledCount = 0;
  /** Numbers of the blocks whose cached data a failed fsync has marked clean without writing it. */
  readonly #lostBlocks = new Set<number>();

  constructor(
    readonly inode: number,
    public changedAtMs: number,
  ) {}

  /** Number of changes so far. An fsync covers the changes that precede the version at its start. */
  get version(): number {
    return this.#settledCount + this.#unsynced.length;
  }

  /** Number of changes that an fsync has covered. */
  get syncedVersion(): number {
    return this.#settledCount;
  }

  write(from: number, data: Uint8Array): void {
    const write: Write = {
      kind: "write",
      from,
      to: from + data.length,
      bytes: copyWithoutTrailingZeros(data),
    };
    apply(write, this.cache);
    if (this.#lostBlocks.size > 0) for (const block of blocksOf(write)) this.#markDirty(block);
    this.#unsynced.push(write);
  }

  truncate(size: number): void {
    if (size === this.cache.size) return;
    this.cache.resize(size);
    this.#unsynced.push({ kind: "truncate", size });
  }

  /** Makes the changes before `version` durable. Returns the data of the writes among them. */
  sync(version: number): Uint8Array[] {
    const changes = this.#unsynced.splice(0, Math.max(0, version - this.#settledCount));
    this.#settledCount += changes.length;
    for (const change of changes) apply(change, this.#durable);
    return changes.flatMap((change) => (change.kind === "write" ? [change.bytes] : []));
  }

  /**
   * Discards the writes before `version`, as Linux does when it marks pages clean after a write error. The
   * data stays readable in the page cache, but a later successful fsync does not write it.
   */
  dropWrites(version: number): void {
    for (let i = 0; i < version - this.#settledCount; i++) {
      const change = this.#unsynced[i]!;
      if (change.kind !== "write") continue;
      this.#unsynced[i] = { kind: "lost", size: change.to };
      for (const block of blocksOf(change)) this.#lostBlocks.add(block);
    }
    for (const change of this.#unsynced.slice(Math.max(0, version - this.#settledCount)))
      if (change.kind === "write") for (const block of blocksOf(change)) this.#markDirty(block);
  }

  /** The kernel writes whole pages, so a new write to a block also restores the block's lost data. */
  #markDirty(block: number): void {
    if (!this.#lostBlocks.delete(block)) return;
    const [from, bytes] = [block * BLOCK_BYTES, new Uint8Array(BLOCK_BYTES)];
    const count = this.cache.read(from, bytes);
    if (count > 0)
      this.#unsynced.push({ kind: "write", from, to: from + count, bytes: bytes.subarray(0, count) });
  }

  /** @param canZeroTail false to rule out a size that covers missing data */
  losePower(random: () => number, canZeroTail: boolean): void {
    if (this.#unsynced.length > 0) this.#keepRandomChanges(random, canZeroTail);
    this.#settledCount = this.version;
    this.#unsynced = [];
    this.#lostBlocks.clear();
    this.cache = this.#durable.clone();
  }

  #keepRandomChanges(random: () => number, canZeroTail: boolean): void {
    const [changes, durable] = [this.#unsynced, this.#durable];
    const keptCount = survivorCount(changes.length, random);
    /** For each overwritten sector, the number of changes that preceded its last writeback. */
    const writebacks = new Map<number, number>();
    /** Sectors that end at or before this offset were on disk already. */
    let existingBytes = durable.size;
    for (const [i, change] of changes.entries()) {
      if (change.kind !== "write") {
        if (i < keptCount) apply(change, durable);
        if (change.kind === "lost") continue;
        if (i >= keptCount) return; // later writes went to blocks that the file on disk does not have
        existingBytes = Math.min(existingBytes, change.size);
        continue;
      }
      const { from, to, bytes } = change;
      let keptTo = i < keptCount ? Infinity : 0;
      if (i === keptCount && random() < 0.5) keptTo = from + random() * (to - from);
      let at = from;
      for (; at < to && sectorEnd(at) <= existingBytes; at = sectorEnd(at)) {
        const end = sectorEnd(at);
        if (!writebacks.has(end)) writebacks.set(end, survivorCount(changes.length, random));
        if (i < writebacks.get(end)!)
          durable.write(at, Math.min(end, to), bytes.subarray(at - from, end - from));
      }
      const end = keptTo >= to ? to : sectorEnd(keptTo) - SECTOR_BYTES;
      if (at < end) durable.write(at, end, bytes.subarray(at - from, end - from));
    }
    if (canZeroTail && durable.size < this.cache.size && random() < 0.2)
      durable.resize(Math.min(this.cache.size, Math.ceil(durable.size / BLOCK_BYTES) * BLOCK_BYTES));
  }
}

const sectorEnd = (offset: number): number => (Math.floor(offset / SECTOR_BYTES) + 1) * SECTOR_BYTES;

function* blocksOf({ from, to }: Write): Iterable<number> {
  for (let block = Math.floor(from / BLOCK_BYTES); block * BLOCK_BYTES < to; block++) yield block;
}

function apply(change: Change, content: Content): void {
  if (change.kind === "write") content.write(change.from, change.to, change.bytes);
  else content.resize(change.kind === "lost" ? Math.max(content.size, change.size) : change.size);
}
