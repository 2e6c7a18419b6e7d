// The keys whose values on the target are not those at the current offset of the stream.
//
//   in step --(a command cannot be replayed)--> stale --(recopy)--> ahead --(the stream reaches it)--> in step
import { bytesOf, byteText } from "../../../base/byte-text.ts";
import type { KeyName } from "./changes.ts";

export const idOf = (database: number, key: Uint8Array): string => `${database} ${byteText(key)}`;

function nameOf(id: string): KeyName {
  const space = id.indexOf(" ");
  return { database: Number(id.slice(0, space)), key: bytesOf(id.slice(space + 1)) };
}

/** The replication offsets before and after the read of a key. They are equal for a DUMP. */
interface Read {
  readonly fromOffset: number;
  readonly toOffset: number;
}

export class DivergedKeys {
  readonly #stale = new Set<string>();
  /** Ordered by offset. */
  readonly #ahead = new Map<string, Read>();

  get hasStale(): boolean {
    return this.#stale.size > 0;
  }

  get stale(): KeyName[] {
    return Array.from(this.#stale, nameOf);
  }

  /** Returns true if the target's value is no valid input for the command that ends at `offset`. */
  has(database: number, key: Uint8Array, offset: number): boolean {
    if (this.#stale.size + this.#ahead.size === 0) return false;
    const id = idOf(database, key);
    return this.#stale.has(id) || offset <= (this.#ahead.get(id)?.toOffset ?? -1);
  }

  /** Records that the target lacks the effect of the command that ends at `offset`, unless a recopy included it. */
  markStale(database: number, key: Uint8Array, offset: number): void {
    const id = idOf(database, key);
    if (offset > (this.#ahead.get(id)?.fromOffset ?? -1)) this.#stale.add(id);
  }

  /** Records that the target receives the value that the key had between the offsets. */
  markCopied({ database, key }: KeyName, fromOffset: number, toOffset = fromOffset): void {
    const id = idOf(database, key);
    this.#stale.delete(id);
    this.#ahead.delete(id);
    this.#ahead.set(id, { fromOffset, toOffset });
  }

  /** Forgets the recopies that the stream has reached. */
  advance(offset: number): void {
    for (const [id, { toOffset }] of this.#ahead) {
      if (toOffset > offset) return;
      this.#ahead.delete(id);
    }
  }

  /** Called after a failover: the new master may lack the writes that a recopy has seen. */
  distrustRecopies(): void {
    for (const id of this.#ahead.keys()) this.#stale.add(id);
    this.#ahead.clear();
  }
}
