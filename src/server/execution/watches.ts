// Watched keys. Any change to such a key makes the watching client's EXEC fail. Deleting a key that had
// already expired before WATCH is not a change.
import { LOOKUP_PEEK, type Keys } from "../../engine/keys.ts";
import type { Memory } from "../../engine/memory.ts";
import { byteText, bytesOf } from "../../resp/byte-text.ts";
import type { Slice } from "../../resp/reply.ts";
import type { ClientConnection } from "../connections/client.ts";
import type { KeyListener } from "../writes/key-feed.ts";

interface Watch {
  readonly client: ClientConnection;
  readonly database: number;
  readonly key: Uint8Array;
  readonly qualifiedKey: string;
  readonly existed: boolean;
  /** The key was still stored at WATCH, but had expired. */
  readonly hadExpired: boolean;
}

/** A watched key, one character per byte, and whether it existed at WATCH. */
export type SavedWatch = readonly [key: string, existed: boolean];

const qualifyKey = (database: number, key: string): string => `${database} ${key}`;

export class Watches implements KeyListener {
  readonly #byKey = new Map<string, Watch[]>();
  /** By client id. */
  readonly #byClient = new Map<number, Watch[]>();

  constructor(
    private readonly memory: Memory,
    private readonly keys: Keys,
    private readonly onActiveChanged: () => void,
  ) {}

  get isActive(): boolean {
    return this.#byClient.size > 0;
  }

  get keyCount(): number {
    return this.#byKey.size;
  }

  get hasWatchedKeys(): boolean {
    return this.isActive;
  }

  /** Returns the watched keys of all databases. */
  *watchedKeys(): Iterable<Uint8Array> {
    for (const watches of this.#byKey.values()) yield watches[0]!.key;
  }

  add(client: ClientConnection, key: Slice): void {
    if (client.isDirty) return; // EXEC will fail anyway
    this.#add(client, client.database, this.memory.copy(key));
  }

  /** Returns the client's watches for the database's next owner, or null if EXEC must fail there. */
  save(client: ClientConnection, database: number): SavedWatch[] | null {
    const watches = this.#byClient.get(client.id) ?? [];
    if (client.isDirty || watches.some((watch) => watch.database !== database)) return null;
    return watches.map(({ key, existed }) => [byteText(key), existed]);
  }

  restore(client: ClientConnection, database: number, saved: readonly SavedWatch[]): void {
    for (const [key, existed] of saved) this.#add(client, database, bytesOf(key), existed);
  }

  #add(client: ClientConnection, database: number, bytes: Uint8Array, existedAtWatch?: boolean): void {
    const qualifiedKey = qualifyKey(database, byteText(bytes));
    const clientWatches = this.#byClient.get(client.id) ?? [];
    const keyWatches = this.#byKey.get(qualifiedKey) ?? [];
    if (keyWatches.some((watch) => watch.client === client)) return;
    const existed = existedAtWatch ?? this.keys.hasIn(database, bytes, LOOKUP_PEEK);
    const hadExpired = !existed && this.keys.isStored(database, bytes);
    const watch = { client, database, key: bytes, qualifiedKey, existed, hadExpired };
    keyWatches.push(watch);
    client.entryNameBytes += bytes.length;
    client.watchedCount = clientWatches.push(watch);
    this.#byKey.set(qualifiedKey, keyWatches);
    this.#byClient.set(client.id, clientWatches);
    if (this.#byClient.size === 1 && clientWatches.length === 1) this.onActiveChanged();
  }

  drop(client: ClientConnection): void {
    if (client.watchedCount === 0) return;
    const clientWatches = this.#byClient.get(client.id);
    if (clientWatches === undefined) return;
    this.#byClient.delete(client.id);
    client.watchedCount = 0;
    for (const { key, qualifiedKey } of clientWatches) {
      client.entryNameBytes -= key.length;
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
   * Detects changes without an event: a key expired but is still stored, or arrived with an imported slot.
   */
  recheck(client: ClientConnection): void {
    if (client.watchedCount === 0) return;
    const clientWatches = this.#byClient.get(client.id);
    if (clientWatches?.some((watch) => watch.existed !== this.#exists(watch))) this.#markDirty(client);
  }

  /** @param database undefined for FLUSHALL */
  beforeFlush(database?: number): void {
    for (const watches of Array.from(this.#byKey.values())) {
      const isAffected = database === undefined || watches[0]?.database === database;
      if (isAffected) this.#markDirtyIf(watches, (watch) => this.#exists(watch));
    }
  }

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

  /** @param isAffected Default: all watches. */
  beforeReplace(isAffected?: (database: number, client: ClientConnection) => boolean): void {
    for (const watches of Array.from(this.#byKey.values()))
      for (const { database, client } of watches)
        if (isAffected?.(database, client) !== false) this.#markDirty(client);
  }

  #exists({ database, key }: Watch): boolean {
    return this.keys.hasIn(database, key, LOOKUP_PEEK);
  }

  /** @param hasChanged decides for a key that did not exist at WATCH */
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
