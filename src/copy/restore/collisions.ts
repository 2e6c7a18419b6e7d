// Detects keys that would overwrite each other because `--map-db` merges their databases. Memory usage is bounded:
// a table stores 64-bit hashes of the names. If the hashes do not fit, the source is read several times.
import { sum } from "../../base/numbers.ts";
import { OperatorError } from "../../client/errors.ts";
import { randomWords } from "../../io/random.ts";
import type { KeySource, SourceKey } from "../model.ts";
import { hashOf } from "../name-hash.ts";
import { collisionError, type Selection } from "../selection.ts";
import { nameSink } from "../sinks.ts";

/** The table then takes 64 MB. */
const KEYS_PER_PASS = 5_000_000;
const CELLS_PER_KEY = 1.6;
/** Room for the random differences between the passes. */
const SPARE_CELLS = 1024;

export class CollisionSearch {
  /** The number of keys examined so far. */
  keys = 0;
  /** 0 if no database of the target receives keys from several databases. */
  readonly passes: number;
  #pass = 0;
  /** The source databases that share their target. */
  readonly #merged: ReadonlySet<number>;
  readonly #mergedKeys: number;

  /** @param keysByDatabase the number of selected keys in each source database that has any */
  constructor(
    private readonly source: KeySource,
    private readonly selection: Selection,
    keysByDatabase: ReadonlyMap<number, number>,
    keysPerPass = KEYS_PER_PASS,
  ) {
    const databases = [...keysByDatabase.keys()];
    const targets = databases.map((database) => selection.targetDatabase(database));
    const merged = databases.filter(
      (_, i) => targets.indexOf(targets[i]) !== targets.lastIndexOf(targets[i]),
    );
    this.#merged = new Set(merged);
    this.#mergedKeys = sum(merged.map((database) => keysByDatabase.get(database)!));
    this.passes = Math.ceil(this.#mergedKeys / keysPerPass);
  }

  get fraction(): number {
    return (this.#pass + this.source.fraction) / this.passes;
  }

  /** Rejects with an OperatorError that names the first collision. */
  async run(): Promise<void> {
    if (this.passes === 0) return;
    const hashes = new HashSet(Math.ceil((this.#mergedKeys / this.passes) * CELLS_PER_KEY) + SPARE_CELLS);
    const [lowSeed, highSeed] = randomWords();
    const examine = ({ database, key }: SourceKey): void => {
      if (!this.#merged.has(database) || !this.selection.includes(database, key)) return;
      const target = this.selection.targetDatabase(database)!;
      const high = hashOf(key, highSeed + target, 0x85ebca6b);
      if (high % this.passes !== this.#pass) return;
      this.keys++;
      if (!hashes.add(hashOf(key, lowSeed + target, 0xc2b2ae35), high))
        throw collisionError(key, database, target);
    };
    for (; this.#pass < this.passes; this.#pass++) {
      hashes.clear();
      await this.source.read(nameSink(examine));
    }
  }
}

/** A set of 64-bit hashes with linear probing. The low half of a used cell is never 0. */
class HashSet {
  readonly #words: Uint32Array;
  #size = 0;

  constructor(private readonly cells: number) {
    this.#words = new Uint32Array(2 * cells);
  }

  /** Returns false if the set already has the hash. */
  add(low: number, high: number): boolean {
    if (++this.#size >= this.cells) throw new OperatorError("the source has changed since it was checked");
    const words = this.#words;
    const stored = low || 1;
    let at = 2 * (low % this.cells);
    for (; words[at] !== 0; at = (at + 2) % words.length)
      if (words[at] === stored && words[at + 1] === high) return false;
    words[at] = stored;
    words[at + 1] = high;
    return true;
  }

  clear(): void {
    this.#words.fill(0);
    this.#size = 0;
  }
}
