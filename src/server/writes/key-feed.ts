// Those who wait for changes of keys: clients that cache them, and clients that WATCH them. Every change of a key is an
// event (assembly/keyspace/events.ts); while somebody waits, all of them are wanted, and each is told from here.
import { CLASS_MODIFIED, EVENT_EVICTED, EVENT_EXPIRED } from "../../../assembly/abi.ts";
import type { EngineEvent, Memory } from "../../engine/memory.ts";
import { byteText } from "../../resp/byte-text.ts";
import type { ClientConnection } from "../connections/client.ts";

/** Somebody who is told of keys. */
export interface KeyChangeSink {
  /** Whether there is any key it waits for. */
  readonly hasWatchedKeys: boolean;
  /** @param key one character per byte @param changedBy id of the client that changed it; 0 = none, it expired */
  changed(database: number, key: string, changedBy: number): void;
}

/** Somebody who waits for changes of keys. */
export interface KeyListener extends KeyChangeSink {
  /** Whether requests are to be looked at for its sake. */
  readonly isActive: boolean;
}

export class KeyFeed implements KeyChangeSink {
  isActive = false;
  /** Whose request runs; kept up to date only while `isActive`. */
  currentClient: ClientConnection | undefined;
  readonly #listeners: KeyListener[] = [];

  constructor(private readonly memory: Memory) {}

  add(listener: KeyListener): void {
    this.#listeners.push(listener);
  }

  /** To be called when a listener begins or ceases to listen. */
  refresh(): void {
    this.isActive = this.#listeners.some((listener) => listener.isActive);
    this.memory.enableEvents(CLASS_MODIFIED, this.isActive);
    if (!this.isActive) this.currentClient = undefined;
  }

  get hasWatchedKeys(): boolean {
    return this.#listeners.some((listener) => listener.hasWatchedKeys);
  }

  /** The engine tells of a change. */
  onEngineEvent({ kind, database, key }: EngineEvent): void {
    if (!this.hasWatchedKeys) return;
    const isExpiryOrEviction = kind === EVENT_EXPIRED || kind === EVENT_EVICTED;
    this.changed(database, byteText(key), isExpiryOrEviction ? 0 : (this.currentClient?.id ?? 0));
  }

  changed(database: number, key: string, changedBy: number): void {
    for (const listener of this.#listeners)
      if (listener.hasWatchedKeys) listener.changed(database, key, changedBy);
  }
}
