// Watched keys. Any change to such a key makes the watching client's EXEC fail. Deleting a key that had
// already expired before WATCH is not a change.
import { CLASS_WATCHED, STATE_FOUND_LARGE } from "../../../assembly/abi.ts";
import { byteText, bytesOf } from "../../base/byte-text.ts";
import { FilteredKeyMap, KeyFilter } from "../../engine/key-filter.ts";
import { LOOKUP_PEEK, type Keys } from "../../engine/keys.ts";
import type { Memory } from "../../engine/memory.ts";
import type { Slice } from "../../resp/reply.ts";
import type { ClientConnection } from "../connections/client.ts";
import type { KeyListener } from "../writes/key-feed.ts";

/** A command that drops more watches ends its shared time measurement, so that the slow log can name it. */
const MAX_QUICK_WATCHES = 1000;

interface Watch {
  readonly client: ClientConnection;
  readonly database: number;
  readonly key: Uint8Array;
  /** The key, one character per byte. */
  readonly name: string;
  readonly existed: boolean;
  /** The key was still stored at WATCH, but had expired. */
  readonly hadExpired: boolean;
}

/** A watched key, one character per byte, and whether it existed at WATCH. */
export type SavedWatch = readonly [key: string, existed: boolean];

export class Watches implements KeyListener {
  /** The key filter enables the events, and the client that has caused a change does not matter. */
  readonly isActive = false;
  /** The number of clients with a watched key. */
  clientCount = 0;
  readonly #byKey: FilteredKeyMap<Watch[]>;
  readonly #byClient = new WeakMap<ClientConnection, Watch[]>();

  constructor(
    private readonly memory: Memory,
    private readonly keys: Keys,
  ) {
    this.#byKey = new FilteredKeyMap(new KeyFilter(memory, CLASS_WATCHED));
  }

  get keyCount(): number {
    return this.#byKey.size;
  }

  get hasWatchedKeys(): boolean {
    return this.#byKey.size > 0;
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
    const watches = this.#byClient.get(client) ?? [];
    if (client.isDirty || watches.some((watch) => watch.database !== database)) return null;
    return watches.map(({ key, existed }) => [byteText(key), existed]);
  }

  restore(client: ClientConnection, database: number, saved: readonly SavedWatch[]): void {
    for (const [key, existed] of saved) this.#add(client, database, bytesOf(key), existed);
  }

  #add(client: ClientConnection, database: number, bytes: Uint8Array, existedAtWatch?: boolean): void {
    const name = byteText(bytes);
    const keyWatches = this.#byKey.get(database, name);
    if (keyWatches?.some((watch) => watch.client === client) === true) return;
    const existed = existedAtWatch ?? this.keys.hasIn(database, bytes, LOOKUP_PEEK);
    const hadExpired = !existed && this.keys.isStored(database, bytes);
    const watch = { client, database, key: bytes, name, existed, hadExpired };
    if (keyWatches === undefined) this.#byKey.add(database, name, [watch]);
    else keyWatches.push(watch);
    let clientWatches = this.#byClient.get(client);
    if (clientWatches === undefined) this.#byClient.set(client, (clientWatches = []));
    if (client.watchedCount === 0) this.clientCount++;
    client.watchedCount = clientWatches.push(watch);
    client.entryNameBytes += bytes.length;
  }

  drop(client: ClientConnection): void {
    if (client.watchedCount === 0) return;
    this.clientCount--;
    if (client.watchedCount > MAX_QUICK_WATCHES) this.memory.setU32(STATE_FOUND_LARGE, 1);
    const clientWatches = this.#byClient.get(client)!;
    for (; client.watchedCount > 0; client.watchedCount--) {
      const watch = clientWatches.pop()!;
      const keyWatches = this.#byKey.get(watch.database, watch.name)!;
      if (keyWatches.length === 1) this.#byKey.delete(watch.database, watch.name);
      else keyWatches.splice(keyWatches.indexOf(watch), 1);
      client.entryNameBytes -= watch.key.length;
    }
  }

  changed(database: number, key: string): void {
    const watches = this.#byKey.get(database, key);
    if (watches !== undefined)
      this.#markDirtyIf(watches, (watch) => !watch.hadExpired || this.#exists(watch));
  }

  /**
   * Detects changes without an event: a key expired but is still stored, or arrived with an imported slot.
   */
  recheck(client: ClientConnection): void {
    if (client.watchedCount === 0) return;
    const clientWatches = this.#byClient.get(client);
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
      for (const { database, client } of Array.from(watches))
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
