// Keys that clients WATCH. A change of one, by anybody, makes the EXEC of whoever watches it a failure; what only looks
// like a change does not: a key that had expired before it was watched may be deleted.
import { LOOKUP_PEEK, type Keys } from "../../engine/keys.ts";
import type { Memory } from "../../engine/memory.ts";
import { byteText } from "../../resp/byte-text.ts";
import type { Slice } from "../../resp/reply.ts";
import type { ClientConnection } from "../connections/client.ts";
import type { KeyListener } from "../writes/key-feed.ts";

interface Watch {
  readonly client: ClientConnection;
  readonly database: number;
  readonly key: Uint8Array;
  readonly qualifiedKey: string;
  /** The key was there when it was watched. */
  readonly existed: boolean;
  /** It was stored then, but its time had come: its deletion is no change. */
  readonly hadExpired: boolean;
}

const qualifyKey = (database: number, key: string): string => `${database} ${key}`;

export class Watches implements KeyListener {
  /** By database and key. */
  readonly #byKey = new Map<string, Watch[]>();
  /** By client id. */
  readonly #byClient = new Map<number, Watch[]>();

  /** @param onActiveChanged called when the first key is watched, and when none is any more */
  constructor(
    private readonly memory: Memory,
    private readonly keys: Keys,
    private readonly onActiveChanged: () => void,
  ) {}

  get isActive(): boolean {
    return this.#byClient.size > 0;
  }

  get hasWatchedKeys(): boolean {
    return this.isActive;
  }

  add(client: ClientConnection, key: Slice): void {
    if (client.isDirty) return; // its EXEC fails whatever happens
    const bytes = this.memory.copy(key);
    const { database } = client;
    const qualifiedKey = qualifyKey(database, byteText(bytes));
    const clientWatches = this.#byClient.get(client.id) ?? [];
    const keyWatches = this.#byKey.get(qualifiedKey) ?? [];
    if (keyWatches.some((watch) => watch.client === client)) return;
    const existed = this.keys.hasIn(database, bytes, LOOKUP_PEEK);
    const hadExpired = !existed && this.keys.isStored(database, bytes);
    const watch = { client, database, key: bytes, qualifiedKey, existed, hadExpired };
    keyWatches.push(watch);
    client.watchedCount = clientWatches.push(watch);
    this.#byKey.set(qualifiedKey, keyWatches);
    this.#byClient.set(client.id, clientWatches);
    if (this.#byClient.size === 1 && clientWatches.length === 1) this.onActiveChanged();
  }

  /** Forgets what a client watches. */
  drop(client: ClientConnection): void {
    const clientWatches = this.#byClient.get(client.id);
    if (clientWatches === undefined) return;
    this.#byClient.delete(client.id);
    client.watchedCount = 0;
    for (const { qualifiedKey } of clientWatches) {
      const remaining = (this.#byKey.get(qualifiedKey) ?? []).filter((watch) => watch.client !== client);
      if (remaining.length > 0) this.#byKey.set(qualifiedKey, remaining);
      else this.#byKey.delete(qualifiedKey);
    }
    if (!this.isActive) this.onActiveChanged();
  }

  changed(database: number, key: string): void {
    const watches = this.#byKey.get(qualifyKey(database, key));
    if (watches !== undefined)
      this.#markDirtyIf(watches, (watch) => !watch.hadExpired || this.#exists(watch));
  }

  /**
   * Some changes are told nobody: a key has expired and nobody has looked for it since, or one that was not there has come with its
   * slot, among millions.
   */
  recheck(client: ClientConnection): void {
    const clientWatches = this.#byClient.get(client.id) ?? [];
    if (clientWatches.some((watch) => watch.existed !== this.#exists(watch))) this.#markDirty(client);
  }

  /** A database, or each, is about to lose its keys. */
  beforeFlush(database?: number): void {
    for (const watches of Array.from(this.#byKey.values())) {
      const isAffected = database === undefined || watches[0]?.database === database;
      if (isAffected) this.#markDirtyIf(watches, (watch) => this.#exists(watch));
    }
  }

  /** Two databases are about to change places. */
  beforeSwap(a: number, b: number): void {
    for (const watches of Array.from(this.#byKey.values())) {
      const { database } = watches[0]!;
      if (database !== a && database !== b) continue;
      const other = database === a ? b : a;
      this.#markDirtyIf(
        watches,
        (watch) => this.#exists(watch) || this.keys.hasIn(other, watch.key, LOOKUP_PEEK),
      );
    }
  }

  /** The data is replaced by another server's. */
  beforeReplace(): void {
    for (const watches of Array.from(this.#byKey.values())) this.#markDirtyIf(watches, () => true);
  }

  #exists({ database, key }: Watch): boolean {
    return this.keys.hasIn(database, key, LOOKUP_PEEK);
  }

  /** @param hasChanged whether what happened made a difference to a key that was not there */
  #markDirtyIf(watches: readonly Watch[], hasChanged: (watch: Watch) => boolean): void {
    for (const watch of Array.from(watches)) {
      if (!watch.existed && !hasChanged(watch)) continue;
      this.#markDirty(watch.client);
    }
  }

  #markDirty(client: ClientConnection): void {
    client.isDirty = true;
    this.drop(client);
  }
}
