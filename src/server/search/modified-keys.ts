// Collects the modified keys of database 0 that an index covers. A key that changes several times in a frame is
// indexed once, and no index is touched while a command runs.
import { bytesOf } from "../../resp/byte-text.ts";
import type { Keys } from "../../engine/keys.ts";
import type { KeyListener } from "../writes/key-feed.ts";

/** From this many keys on, a transaction or a script indexes them between two commands. */
const BATCH_KEYS = 1024;
/** The most that one command can add. Beyond it, only the slots of the keys are kept. */
const MAX_BYTES = 32 * 2 ** 20;
const BYTES_PER_KEY = 64;

interface Indexer {
  readonly isActive: boolean;
  readonly prefixes: readonly string[];
  readonly fields: readonly string[];
  covers(key: string): boolean;
  update(): void;
}

export class ModifiedKeys implements KeyListener {
  readonly #keys = new Set<string>();
  readonly #slots = new Set<number>();
  #bytes = 0;

  constructor(
    private readonly keys: Keys,
    private readonly indexer: Indexer,
  ) {}

  get isActive(): boolean {
    return this.indexer.isActive;
  }

  get prefixes(): readonly string[] {
    return this.indexer.prefixes;
  }

  get fields(): readonly string[] {
    return this.indexer.fields;
  }

  get hasWatchedKeys(): boolean {
    return this.isActive;
  }

  get isEmpty(): boolean {
    return this.#bytes === 0;
  }

  changed(database: number, key: string): void {
    if (database !== 0 || !this.indexer.covers(key) || this.#keys.has(key)) return;
    this.#bytes += key.length + BYTES_PER_KEY;
    if (this.#bytes <= MAX_BYTES || this.#keys.size === 0) this.#keys.add(key);
    else this.#slots.add(this.keys.slotOf(bytesOf(key)));
  }

  betweenCommands(): void {
    if (this.#bytes >= BATCH_KEYS * BYTES_PER_KEY) this.indexer.update();
  }

  /** Returns the keys, and the slots of the keys that did not fit. */
  take(): { readonly keys: readonly string[]; readonly slots: readonly number[] } {
    const taken = { keys: [...this.#keys], slots: [...this.#slots] };
    this.#keys.clear();
    this.#slots.clear();
    this.#bytes = 0;
    return taken;
  }
}
