// Counts the changes that requests make and propagates them to the mutation log. A record is the request
// itself, unless its handler rewrites it. Deletions of expired keys precede the record.
//
// The requests of a batch are adjacent in memory. Adjacent requests that are logged verbatim form a run,
// which is copied at once, so a pipeline of writes costs one copy.
import {
  EVENT_EVICTED,
  EVENT_EXPIRED,
  STATE_EVENT_COUNT,
  STATE_RECORD_COUNT,
  STATE_RECORD_LENGTH,
  STATE_RECORD_PTR,
  STATE_SLOT,
  EVENT_FIELD_EXPIRED,
} from "../../../assembly/abi.ts";
import type { Args } from "../../engine/args.ts";
import type { EngineEvent, Memory } from "../../engine/memory.ts";
import {
  ByteRange,
  type PropagationTarget,
  type LogRecord,
  type MutationLog,
} from "../../log/mutation-log.ts";
import { encodeAround, encodeRequest, type Part } from "../../resp/encode.ts";
import type { Slice } from "../../resp/reply.ts";
import { RecordEncoder, type RecordPart } from "./record-encoder.ts";
import { LogUnit } from "./log-unit.ts";
import { isFieldExpiry } from "../../engine/events.ts";

const EVENT_COUNT = STATE_EVENT_COUNT >> 2;
const SLOT = STATE_SLOT >> 2;

/** A large argument that was copied for the log before its request runs, because copying takes long. */
export interface CopiedArgument extends Slice {
  /** Immutable, so readers of the log may keep them. */
  readonly blocks: readonly Uint8Array[];
}

export class Changes {
  /** Changes since the last snapshot on disk. */
  sinceSave = 0;
  /** Counters since the last CONFIG RESETSTAT. */
  expiredKeys = 0;
  evictedKeys = 0;
  /** Increases with each logged write. Messages, control records, expiry and eviction do not count. */
  loggedWrites = 0;
  loggedControlRecords = 0;
  /** Upward link. Receives the key events. */
  listener!: (event: EngineEvent) => void;
  /** Belongs to the next request. Cleared when it has been logged. */
  copiedArgument: CopiedArgument | undefined;
  /** Set while the engine has a trim plan. `take` returns all records of a command that has applied the plan. */
  plannedRecords: { take(): LogRecord | undefined } | undefined;
  /** Changes made by the current handler. */
  #count = 0;
  #isRewritten = false;
  /** Address range of the run that is not logged yet. Equal if there is none. */
  #runFrom = 0;
  #runTo = 0;
  #runDatabase = 0;
  #runSlot = 0;
  /** Number of requests in the run. */
  #runCount = 0;
  readonly #range = new ByteRange();
  /** The engine reports expired fields one by one, and then their hash. */
  readonly #expiredFields: Uint8Array[] = [];
  readonly #encoder: RecordEncoder;
  #unit: LogUnit;
  #suspended: LogUnit | undefined;

  constructor(
    private readonly memory: Memory,
    args: Args,
    readonly log: MutationLog,
  ) {
    this.#encoder = new RecordEncoder(args);
    this.#unit = new LogUnit(log);
  }

  /** Call before a handler runs. */
  begin(): void {
    this.flush();
    this.#count = 0;
    this.#isRewritten = false;
  }

  /** True if the running handler has changed data. */
  get isPending(): boolean {
    return this.#count > 0;
  }

  changed(count: number): void {
    this.#count += count;
  }

  propagate(database: number, parts: readonly RecordPart[]): void {
    if (this.#beginRewrite()) this.#unit.append(database, this.memory.slot, this.#encoded(parts), false);
  }

  propagateEncoded(database: number, requests: readonly LogRecord[]): void {
    if (!this.#beginRewrite()) return;
    this.flush();
    const { isClosed } = this.#unit;
    this.#unit.begin();
    for (const request of requests) this.#unit.append(database, this.memory.slot, request, false);
    if (isClosed) this.#unit.end();
  }

  /** Counts a change whose record replaces the request. Returns true if the record must be logged. */
  #beginRewrite(): boolean {
    this.#count++;
    this.#isRewritten = true;
    this.handleEvents();
    if (this.isLogged) this.loggedWrites++;
    return this.isLogged;
  }

  /** Call after a handler has run. For `from` and `to`, see `propagateVerbatim`. */
  commit(database: number, from: number, to: number): void {
    if (this.#count === 0) return;
    if (this.#isRewritten) this.sinceSave += this.#count;
    else this.propagateVerbatim(this.#count, database, from, to);
  }

  /**
   * Logs a request unchanged.
   * @param from address of the request's first byte; equal to `to` for an inline request, which is not RESP
   */
  propagateVerbatim(count: number, database: number, from: number, to: number): void {
    this.sinceSave += count;
    if (!this.isLogged) return;
    if (this.memory.u32[EVENT_COUNT] !== 0) this.handleEvents();
    if (from === to) return this.#logArguments(database);
    this.logInPlace(database, this.memory.u32[SLOT]!, from, to);
  }

  /** Logs the request at this address range, ahead of any pending key events. Requires `isLogged`. */
  logInPlace(database: number, slot: number, from: number, to: number): void {
    const startsNewRun = database !== this.#runDatabase || (this.log.bySlot && slot !== this.#runSlot);
    if (from !== this.#runTo || startsNewRun || this.#runFrom === this.#runTo) {
      this.flush();
      this.#runFrom = from;
      this.#runDatabase = database;
      this.#runSlot = slot;
    }
    this.#runTo = to;
    this.#runCount++;
  }

  /** Logs the records that an engine command has left in the record block. */
  propagateRewritten(count: number, database: number): void {
    this.sinceSave += count;
    this.handleEvents();
    const planned = this.plannedRecords?.take();
    // XREADGROUP may leave no record.
    if (!this.isLogged || this.memory.getU32(STATE_RECORD_LENGTH) === 0) return;
    this.flush();
    const { memory } = this;
    const isSeveral = planned !== undefined || memory.getU32(STATE_RECORD_COUNT) > 1;
    const from = memory.getU32(STATE_RECORD_PTR);
    const record = planned ?? this.#range.set(memory.bytes, from, from + memory.getU32(STATE_RECORD_LENGTH));
    this.loggedWrites++;
    this.#unit.append(database, memory.slot, record, isSeveral);
  }

  /** Logs the current request, which has published a message and changed no data. */
  propagateMessage(database: number): void {
    if (this.isLogged) this.#logArguments(database, true);
  }

  /** Logs a control record (migration/control-records.ts) that concerns `slot`. */
  logControlRecord(text: string, slot: number): void {
    this.flush();
    this.loggedControlRecords++;
    if (this.isLogged) this.#unit.append(0, slot, encodeRequest(["ECHO", text]), false);
  }

  /** Logs a control record that is a write of its own, and leaves the record of the current request unchanged. */
  logControlWrite(text: string, slot: number): void {
    this.handleEvents();
    this.sinceSave++;
    if (this.isLogged) this.loggedWrites++;
    this.logControlRecord(text, slot);
  }

  /** Logs the pending run. Call it before the run's bytes move and before the log is read. */
  flush(): void {
    if (this.#runFrom === this.#runTo) return;
    this.loggedWrites++;
    this.#unit.append(this.#runDatabase, this.#runSlot, this.#run(), this.#runCount > 1);
    this.#runFrom = this.#runTo = this.#runCount = 0;
  }

  #run(): LogRecord {
    const from = this.#runFrom;
    const to = this.#runTo;
    const { copiedArgument, memory } = this;
    if (
      copiedArgument === undefined ||
      copiedArgument.ptr < from ||
      copiedArgument.ptr + copiedArgument.length > to
    )
      return this.#range.set(memory.bytes, from, to);
    this.copiedArgument = undefined;
    const { ptr, length, blocks } = copiedArgument;
    return { head: memory.bytes.slice(from, ptr), blocks, tail: memory.bytes.slice(ptr + length, to) };
  }

  #encoded(parts: readonly RecordPart[]): LogRecord {
    const { copiedArgument } = this;
    const at = copiedArgument === undefined ? -1 : parts.findIndex((part) => isSame(part, copiedArgument));
    if (copiedArgument === undefined || at < 0) return this.#encoder.encodeParts(parts);
    const owned = (part: RecordPart): Part => this.#owned(part);
    this.copiedArgument = undefined;
    const { length, blocks } = copiedArgument;
    return { ...encodeAround(parts.slice(0, at).map(owned), length, parts.slice(at + 1).map(owned)), blocks };
  }

  /** Drains the engine's key events to the listener, and logs the deletions by expiry and eviction. */
  handleEvents(): void {
    if (this.memory.u32[EVENT_COUNT] !== 0) this.memory.takeEvents(this.#handleEvent);
  }

  readonly #handleEvent = (event: EngineEvent): void => {
    const { kind, key } = event;
    if (kind === EVENT_FIELD_EXPIRED) {
      this.#expiredFields.push(key);
      return;
    }
    if (kind === EVENT_EXPIRED || kind === EVENT_EVICTED) this.#propagateRemoval(event);
    else if (isFieldExpiry(kind)) this.#logDeletion(event, ["HDEL", key, ...this.#expiredFields.splice(0)]);
    this.listener(event);
  };

  /** Reports a key event on behalf of a handler. */
  notify(database: number, kind: number, key: Slice | Uint8Array): void {
    if (!this.memory.isEventEnabled(kind)) return;
    if (!(key instanceof Uint8Array) && this.memory.wasm.isChangeWanted(kind, key.ptr, key.length) === 0)
      return;
    this.handleEvents();
    const bytes = key instanceof Uint8Array ? key : this.memory.copy(key);
    this.listener({ kind, database, slot: this.memory.slot, key: bytes });
  }

  #propagateRemoval(event: EngineEvent): void {
    if (event.kind === EVENT_EXPIRED) this.expiredKeys++;
    else this.evictedKeys++;
    this.#logDeletion(event, ["DEL", event.key]);
  }

  #logDeletion({ database, slot }: EngineEvent, parts: readonly RecordPart[]): void {
    if (!this.isLogged) return;
    this.flush();
    this.#unit.append(database, slot, this.#encoder.encodeParts(parts), false);
  }

  /** The following records skip these readers. */
  excludeReaders(readers: readonly PropagationTarget[]): void {
    this.flush();
    this.log.exclude(readers);
  }

  /** Readers of the log apply the records from here to `endUnit` atomically. */
  beginUnit(): void {
    this.flush();
    this.#unit.begin();
  }

  endUnit(): void {
    if (this.#runCount === 1 && this.#unit.isEmpty) this.#unit.end(); // a single record needs no buffering
    this.flush();
    this.#unit.end();
  }

  /** Logs the records of `write` as one unit, or as a part of the current one. */
  inUnit(write: () => void): void {
    if (!this.#unit.isClosed) return write();
    this.beginUnit();
    try {
      write();
    } finally {
      this.endUnit();
    }
  }

  /** Keeps the current unit out of the log until `endUnit`, so that it can be suspended. */
  deferUnit(): void {
    this.#unit.defer();
  }

  /** Sets the deferred unit aside. Records that the node logs until `resumeUnit` precede it in the log. */
  suspendUnit(): void {
    this.flush();
    this.#suspended = this.#unit;
    this.#unit = new LogUnit(this.log);
  }

  resumeUnit(): void {
    this.flush();
    this.#unit = this.#suspended!;
    this.#suspended = undefined;
  }

  /** True if an unfinished transaction or script has changed data. */
  get isInsideUnit(): boolean {
    this.flush();
    return this.#unit.hasRecords || this.#suspended?.hasRecords === true;
  }

  /** A running total of record bytes. Only differences are meaningful. */
  get loggedBytes(): number {
    return this.log.loggedBytes + this.#runTo - this.#runFrom;
  }

  get isLogged(): boolean {
    return this.log.wanted;
  }

  #logArguments(database: number, isMessage = false): void {
    this.flush();
    if (!isMessage) this.loggedWrites++;
    this.#unit.append(database, this.memory.slot, this.#encoder.encodeArguments(), false, isMessage);
  }

  #owned(part: RecordPart): Part {
    return typeof part === "string" || part instanceof Uint8Array ? part : this.memory.copy(part);
  }
}

function isSame(part: RecordPart, { ptr, length }: Slice): boolean {
  return typeof part !== "string" && "ptr" in part && part.ptr === ptr && part.length === length;
}
