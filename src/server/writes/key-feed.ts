// Distributes key changes to client tracking, WATCH and other listeners. The engine reports only the changes
// that may concern a listener (assembly/keyspace/events.ts).
import { CLASS_MODIFIED, EVENT_EVICTED, EVENT_EXPIRED } from "../../../assembly/abi.ts";
import { byteText } from "../../base/byte-text.ts";
import { isFieldExpiry } from "../../engine/events.ts";
import type { EngineEvent, Memory } from "../../engine/memory.ts";
import { Emitter } from "../base/emitter.ts";
import type { ClientConnection } from "../connections/client.ts";

export interface KeyChangeSink {
  readonly hasWatchedKeys: boolean;
  /** @param key one character per byte @param changedBy client ID; 0 for expiry, eviction and the node's own writes */
  changed(database: number, key: string, changedBy: number, isExpiryOrEviction?: boolean): void;
}

export interface KeyListener extends KeyChangeSink {
  /** True if the listener needs key events and the client that has caused them. */
  readonly isActive: boolean;
  /** True if the listener's `KeyFilter` has all the keys that concern it. The engine then omits the others. */
  readonly isFiltered?: boolean;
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
  /** Emitted for a key that an atomic slot migration is importing, with its live database, but only while `isActive`. */
  readonly importedKeyChanged = new Emitter<[database: number, key: string]>();
  readonly #listeners: KeyListener[] = [];

  constructor(private readonly memory: Memory) {}

  add(listener: KeyListener): void {
    this.#listeners.push(listener);
  }

  /** Call when a listener's `isActive`, `isFiltered`, `prefixes` or `fields` has changed. */
  refresh(): void {
    this.isActive = this.#listeners.some(({ isActive }) => isActive);
    const unfiltered = this.#listeners.filter(({ isActive, isFiltered }) => isActive && isFiltered !== true);
    const prefixes = unfiltered.map((listener) => listener.prefixes ?? []);
    this.memory.filterModifiedKeys(prefixes.some(({ length }) => length === 0) ? [] : prefixes.flat());
    this.memory.filterModifiedFields(unfiltered.length === 1 ? unfiltered[0]!.fields : undefined);
    this.memory.enableEvents(CLASS_MODIFIED, unfiltered.length > 0);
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
