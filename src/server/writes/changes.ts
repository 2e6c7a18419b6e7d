// What requests change: how many changes, and their records in the mutation log. A record is the request itself unless
// its handler said something else; deletions of keys that had expired stand before it.
//
// Requests of one batch lie behind one another in memory. Those that are logged as they are, are noted as one run and
// copied together, so a pipeline of writes costs the log one copy.
import {
  EVENT_EVICTED,
  EVENT_EXPIRED,
  STATE_EVENT_COUNT,
  STATE_RECORD_LENGTH,
  STATE_SLOT,
} from "../../../assembly/abi.ts";
import type { Args } from "../../engine/args.ts";
import type { EngineEvent, Memory } from "../../engine/memory.ts";
import { eachRecord, recordBytes } from "../../engine/record.ts";
import type { PropagationTarget, LogRecord, MutationLog } from "../../log/mutation-log.ts";
import { encodeAround, encodeRequest, type Part } from "../../resp/encode.ts";
import type { Slice } from "../../resp/reply.ts";
import { LogUnit } from "./log-unit.ts";

const EVENT_COUNT = STATE_EVENT_COUNT >> 2;
const SLOT = STATE_SLOT >> 2;

/** A part of a request that was copied before the request runs, for its record: copying it takes long. */
export interface CopiedArgument extends Slice {
  /** Nobody changes them: whoever reads the log may keep them. */
  readonly blocks: readonly Uint8Array[];
}

export class Changes {
  /** Changes since the last snapshot on disk. */
  sinceSave = 0;
  /** Keys that expired since the counters were reset. */
  expiredKeys = 0;
  /** Keys that were evicted since then. */
  evictedKeys = 0;
  /** Grows whenever a write is logged: not with messages, remarks, or keys that go by themselves. */
  loggedWrites = 0;
  /** Told what happens to keys. */
  listener: (event: EngineEvent) => void = () => {};
  /** Of the request that is about to run; undefined = nothing, or it is logged. */
  copiedArgument: CopiedArgument | undefined;
  /** What the handler at hand has changed so far. */
  #count = 0;
  #isRewritten = false;
  /** Addresses of the run of requests that is to be logged; empty = none. */
  #runFrom = 0;
  #runTo = 0;
  #runDatabase = 0;
  #runSlot = 0;
  /** How many requests the run is made of. */
  #runCount = 0;
  #unit: LogUnit;
  /** The unit of a suspended script. */
  #suspended: LogUnit | undefined;

  constructor(
    private readonly memory: Memory,
    private readonly args: Args,
    readonly log: MutationLog,
  ) {
    this.#unit = new LogUnit(log);
  }

  /** A handler is about to run. */
  begin(): void {
    this.flush();
    this.#count = 0;
    this.#isRewritten = false;
  }

  changed(count: number): void {
    this.#count += count;
  }

  propagate(database: number, parts: readonly (string | Slice | Uint8Array)[]): void {
    this.#count++;
    this.#isRewritten = true;
    this.handleEvents();
    if (!this.isLogged) return;
    this.loggedWrites++;
    this.#unit.append(database, this.memory.slot, this.#encoded(parts), false);
  }

  /** The handler has run; `from` and `to` say where its request lies, as in `propagateVerbatim`. */
  commit(database: number, from: number, to: number): void {
    if (this.#count === 0) return;
    if (this.#isRewritten) this.sinceSave += this.#count;
    else this.propagateVerbatim(this.#count, database, from, to);
  }

  /**
   * A request has made `count` changes and is logged as it is.
   * @param from address of its first byte; equal to `to` when its bytes are not RESP (an inline request)
   */
  propagateVerbatim(count: number, database: number, from: number, to: number): void {
    this.sinceSave += count;
    if (!this.isLogged) return;
    if (this.memory.u32[EVENT_COUNT] !== 0) this.handleEvents();
    if (from === to) return this.#logArguments(database);
    const slot = this.memory.u32[SLOT]!;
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

  /** A request the engine ran has made `count` changes, and replicas are told what stands in the record block. */
  propagateRewritten(count: number, database: number): void {
    this.sinceSave += count;
    this.handleEvents();
    if (!this.isLogged || this.memory.getU32(STATE_RECORD_LENGTH) === 0) return; // XREADGROUP may have nothing to tell
    this.flush();
    const isSeveral = this.#unit.isEmpty && this.#hasSeveralRecords();
    this.loggedWrites++;
    this.#unit.append(database, this.memory.slot, recordBytes(this.memory), isSeveral);
  }

  /** Replicas are told the request at hand, which has published something and changed nothing. */
  propagateMessage(database: number): void {
    if (this.isLogged) this.#logArguments(database, true);
  }

  /** Logs what is no change, for those that know what it means: see migration/control-records.ts. @param slot one it is about */
  logControlRecord(text: string, slot: number): void {
    this.flush();
    if (this.isLogged) this.#unit.append(0, slot, encodeRequest(["ECHO", text]), false);
  }

  /** Logs the run noted so far. To be called before its bytes are moved and before the log is read. */
  flush(): void {
    if (this.#runFrom === this.#runTo) return;
    this.loggedWrites++;
    this.#unit.append(this.#runDatabase, this.#runSlot, this.#run(), this.#runCount > 1);
    this.#runFrom = this.#runTo = this.#runCount = 0;
  }

  #run(): LogRecord {
    const [from, to] = [this.#runFrom, this.#runTo];
    const { copiedArgument, memory } = this;
    if (
      copiedArgument === undefined ||
      copiedArgument.ptr < from ||
      copiedArgument.ptr + copiedArgument.length > to
    )
      return memory.bytes.subarray(from, to);
    this.copiedArgument = undefined;
    const { ptr, length, blocks } = copiedArgument;
    return { head: memory.bytes.slice(from, ptr), blocks, tail: memory.bytes.slice(ptr + length, to) };
  }

  #encoded(parts: readonly (string | Slice | Uint8Array)[]): LogRecord {
    const { copiedArgument } = this;
    const at = copiedArgument === undefined ? -1 : parts.findIndex((part) => isSame(part, copiedArgument));
    const owned = (part: string | Slice | Uint8Array): Part => this.#owned(part);
    if (copiedArgument === undefined || at < 0) return encodeRequest(parts.map(owned));
    this.copiedArgument = undefined;
    const around = encodeAround(
      parts.slice(0, at).map(owned),
      copiedArgument.length,
      parts.slice(at + 1).map(owned),
    );
    return { ...around, blocks: copiedArgument.blocks };
  }

  /** Takes what happened to keys in the engine: replicas are told of those gone by themselves, the listener of all. */
  handleEvents(): void {
    if (this.memory.u32[EVENT_COUNT] === 0) return;
    const events: EngineEvent[] = [];
    this.memory.takeEvents((event) => events.push(event));
    for (const event of events) {
      if (event.kind === EVENT_EXPIRED || event.kind === EVENT_EVICTED) this.#propagateRemoval(event);
      this.listener(event);
    }
  }

  /** A handler tells what it did to a key. */
  notify(database: number, kind: number, key: Slice | Uint8Array): void {
    if (!this.memory.isEventEnabled(kind)) return;
    this.handleEvents();
    const bytes = key instanceof Uint8Array ? key : this.memory.copy(key);
    this.listener({ kind, database, slot: this.memory.slot, key: bytes, replyOffset: undefined });
  }

  #propagateRemoval({ kind, database, slot, key }: EngineEvent): void {
    if (kind === EVENT_EXPIRED) this.expiredKeys++;
    else this.evictedKeys++;
    if (!this.isLogged) return;
    this.flush();
    this.#unit.append(database, slot, encodeRequest(["DEL", key]), false);
  }

  /** Readers of these kinds are not told of what follows. */
  excludeReaders(audiences: readonly PropagationTarget[]): void {
    this.flush();
    this.log.exclude(audiences);
  }

  /** What is logged from here to `endUnit` takes effect at once on whoever reads the log. */
  beginUnit(): void {
    this.flush();
    this.#unit.begin();
  }

  endUnit(): void {
    if (this.#runCount === 1 && this.#unit.isEmpty) this.#unit.end(); // its only record: nothing need be held
    this.flush();
    this.#unit.end();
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

  /** A transaction or script has changed something and has not ended. */
  get isInsideUnit(): boolean {
    this.flush();
    return this.#unit.hasRecords || this.#suspended?.hasRecords === true;
  }

  #hasSeveralRecords(): boolean {
    let count = 0;
    eachRecord(this.memory, () => count++);
    return count > 1;
  }

  /** Bytes logged so far, of records alone and counted from some moment on. */
  get loggedBytes(): number {
    return this.log.loggedBytes + this.#runTo - this.#runFrom;
  }

  /** Whether what is changed is logged. */
  get isLogged(): boolean {
    return this.log.wanted;
  }

  #logArguments(database: number, isMessage = false): void {
    this.flush();
    const parts: Part[] = [];
    for (let i = 0; i < this.args.count; i++) parts.push(this.args.bytes(i));
    if (!isMessage) this.loggedWrites++;
    this.#unit.append(database, this.memory.slot, encodeRequest(parts), false, isMessage);
  }

  #owned(part: string | Slice | Uint8Array): Part {
    return typeof part === "string" || part instanceof Uint8Array ? part : this.memory.copy(part);
  }
}

function isSame(part: string | Slice | Uint8Array, { ptr, length }: Slice): boolean {
  return (
    !(typeof part === "string" || part instanceof Uint8Array) && part.ptr === ptr && part.length === length
  );
}
