// Distributes key changes to client tracking, WATCH and other listeners. The engine reports every change
// (assembly/keyspace/events.ts) only while a listener is active.
import { CLASS_MODIFIED, EVENT_EVICTED, EVENT_EXPIRED } from "../../../assembly/abi.ts";
import type { EngineEvent, Memory } from "../../engine/memory.ts";
import { byteText } from "../../resp/byte-text.ts";
import { Emitter } from "../base/emitter.ts";
import type { ClientConnection } from "../connections/client.ts";
import { isFieldExpiry } from "../../engine/events.ts";

export interface KeyChangeSink {
  readonly hasWatchedKeys: boolean;
  /** @param key one character per byte @param changedBy client ID; 0 for expiry, eviction and the node's own writes */
  changed(database: number, key: string, changedBy: number, isExpiryOrEviction?: boolean): void;
}

export interface KeyListener extends KeyChangeSink {
  /** True if the listener needs key events. */
  readonly isActive: boolean;
  /** The prefixes of the keys that concern the listener, one character per byte. Default: all keys. */
  readonly prefixes?: readonly string[];
  /**
   * The hash fields that concern the listener. Such a listener may also miss that a key's expiry was postponed.
   * Default: all changes.
   */
  readonly fields?: readonly string[];
  /** Called between two commands, also within a transaction or a script. */
  betweenCommands?(): void;
}

export class KeyFeed implements KeyChangeSink {
  isActive = false;
  /** The client whose request is running. Maintained only while `isActive`. */
  currentClient: ClientConnection | undefined;
  /** Emitted for a key that an atomic slot migration is importing into database 0, but only while `isActive`. */
  readonly importedKeyChanged = new Emitter<[key: string]>();
  readonly #listeners: KeyListener[] = [];

  constructor(private readonly memory: Memory) {}

  add(listener: KeyListener): void {
    this.#listeners.push(listener);
  }

  /** Call when a listener's `isActive`, `prefixes` or `fields` has changed. */
  refresh(): void {
    const active = this.#listeners.filter((listener) => listener.isActive);
    this.isActive = active.length > 0;
    this.memory.filterModifiedKeys(active.length === 1 ? (active[0]!.prefixes ?? []) : []);
    this.memory.filterModifiedFields(active.length === 1 ? active[0]!.fields : undefined);
    this.memory.enableEvents(CLASS_MODIFIED, this.isActive);
    if (!this.isActive) this.currentClient = undefined;
  }

  get hasWatchedKeys(): boolean {
    return this.#listeners.some((listener) => listener.hasWatchedKeys);
  }

  onEngineEvent({ kind, database, key }: EngineEvent): void {
    if (!this.hasWatchedKeys) return;
    const isExpiryOrEviction = kind === EVENT_EXPIRED || kind === EVENT_EVICTED || isFieldExpiry(kind);
    const changedBy = isExpiryOrEviction ? 0 : (this.currentClient?.id ?? 0);
    this.changed(database, byteText(key), changedBy, isExpiryOrEviction);
  }

  betweenCommands(): void {
    for (const listener of this.#listeners) listener.betweenCommands?.();
  }

  changed(database: number, key: string, changedBy: number, isExpiryOrEviction = false): void {
    for (const listener of this.#listeners)
      if (listener.hasWatchedKeys) listener.changed(database, key, changedBy, isExpiryOrEviction);
  }
}
