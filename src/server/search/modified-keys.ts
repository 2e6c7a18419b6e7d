// Collects the modified keys that an index covers. A key that changes several times in a frame is
// indexed once, and no index is touched while a command runs.
import { bytesOf } from "../../base/byte-text.ts";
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
  covers(database: number, key: string): boolean;
  update(): void;
}

interface Modifications {
  readonly keys: Set<string>;
  /** The slots of the keys that did not fit. */
  readonly slots: Set<number>;
}

export class ModifiedKeys implements KeyListener {
  #byDatabase = new Map<number, Modifications>();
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
    if (!this.indexer.covers(database, key)) return;
    let modified = this.#byDatabase.get(database);
    if (modified === undefined)
      this.#byDatabase.set(database, (modified = { keys: new Set(), slots: new Set() }));
    if (modified.keys.has(key)) return;
    this.#bytes += key.length + BYTES_PER_KEY;
    if (this.#bytes <= MAX_BYTES || modified.keys.size === 0) modified.keys.add(key);
    else modified.slots.add(this.keys.slotOf(bytesOf(key)));
  }

  betweenCommands(): void {
    if (this.#bytes >= BATCH_KEYS * BYTES_PER_KEY) this.indexer.update();
  }

  /** Returns the modifications of each live database. */
  take(): ReadonlyMap<number, Modifications> {
    const taken = this.#byDatabase;
    this.#byDatabase = new Map();
    this.#bytes = 0;
    return taken;
  }
}
