// Implements the proxy's SCAN cursor across several independent servers (shards). The cursor is the only
// state of an iteration, because the next call may reach another proxy process. Shards may be added or
// removed between calls, so the cursor identifies the current shard by hashes, not by index:
//
//   cursor = the shard's own cursor * 2^30 + mark, below 2^64; 0 starts and ends an iteration
//   mark   = hash of the shard's name, 12 bits | hash of its address and run ID, 18 bits
//
// Shards are scanned in an order that depends only on their names, so a shard that is present throughout is
// never skipped. After a failover or a restart, the same name refers to another process, for which the old
// cursor is meaningless. That shard is scanned again from the start, and some keys are returned twice, which
// SCAN allows.
import { hashNamed } from "./hashes.ts";

export interface ScanPosition {
  /** The shard's index in the list passed to `ShardOrder`. */
  readonly index: number;
  /** The shard's own SCAN cursor. 0 is the start. */
  readonly shardCursor: bigint;
}

const NAME_BITS = 12;
const ADDRESS_BITS = 18;
const MARK_BITS = BigInt(NAME_BITS + ADDRESS_BITS);

const hash = hashNamed("murmur", () => new Uint8Array(0));
const encoder = new TextEncoder();

function hashOf(text: string, bits: number): number {
  const bytes = encoder.encode(text);
  return hash(bytes, 0, bytes.length) >>> (32 - bits);
}

export interface ScannedShard {
  readonly name: string;
  /** Changes whenever another process serves the shard. */
  readonly address: string;
}

interface OrderedShard {
  readonly index: number;
  readonly name: string;
  readonly nameHash: number;
  readonly mark: number;
}

export class ShardOrder {
  readonly #shards: readonly OrderedShard[];

  constructor(shards: readonly ScannedShard[]) {
    const taken = new Set([0]); // mark 0 is reserved, because cursor 0 ends the iteration
    this.#shards = shards
      .map(({ name, address }, index) => {
        const nameHash = hashOf(name, NAME_BITS);
        let mark = (nameHash << ADDRESS_BITS) | hashOf(address, ADDRESS_BITS);
        while (taken.has(mark)) mark++;
        taken.add(mark);
        return { index, name, nameHash, mark };
      })
      .toSorted((a, b) => a.nameHash - b.nameHash || (a.name < b.name ? -1 : 1));
  }

  /** Decodes a client's cursor. Returns undefined if all shards have been scanned. */
  positionAt(cursor: bigint): ScanPosition | undefined {
    const mark = Number(BigInt.asUintN(Number(MARK_BITS), cursor));
    const exact = this.#shards.find((shard) => shard.mark === mark);
    if (exact !== undefined) return { index: exact.index, shardCursor: cursor >> MARK_BITS };
    // The cursor's shard was replaced or removed. Restart at the first shard with the same name hash, because
    // the cursor could refer to any shard with that hash. If there is no such shard, continue with the next
    // shard in the order.
    const next = this.#shards.find(({ nameHash }) => nameHash >= mark >>> ADDRESS_BITS);
    return next === undefined ? undefined : { index: next.index, shardCursor: 0n };
  }

  /**
   * Returns the next cursor for the client. The caller must check that the result fits in 64 bits.
   * @param shardCursor the cursor that the shard returned
   */
  cursorAfter({ index }: ScanPosition, shardCursor: bigint): bigint {
    const at = this.#shards.findIndex((shard) => shard.index === index);
    if (shardCursor !== 0n) return (shardCursor << MARK_BITS) | BigInt(this.#shards[at]!.mark);
    return BigInt(this.#shards[at + 1]?.mark ?? 0);
  }
}
