// Wraps one instance of the engine (the WebAssembly module): its linear memory, and its state block. The
// state block is a set of fields at fixed addresses (the STATE_ constants) through which TypeScript and the
// engine exchange values.
//
// Growing linear memory replaces its buffer, and `refresh` then recreates the typed-array views. Never keep a
// view across an engine call: read the view from this object again.
import * as abi from "../../assembly/abi.ts";
import { copyOf } from "../base/copies.ts";
import { OUT_OF_MEMORY } from "../resp/errors.ts";
import type { Slice } from "../resp/reply.ts";
import { chosenEngine } from "./binary.ts";
import { Ceiling, MEMORY_CEILING } from "./ceiling.ts";
import { withChecks, failedAssertion } from "./checked.ts";
import { isChange } from "./events.ts";
import type { Exports } from "./exports.ts";
import { makeEngine } from "./instances.ts";
import { SharedStrings } from "./keyspace/shared-strings.ts";
import { prepareRegex, testRegex } from "./regex/matcher.ts";

const EVENT_HEADER_BYTES = 12;
/** The bits of the classes that select modifications of any kind. */
const ANY_CHANGE =
  (1 << (abi.CLASS_MODIFIED >>> 8)) | (1 << (abi.CLASS_WATCHED >>> 8)) | (1 << (abi.CLASS_TRACKED >>> 8));

/** A key event that the engine recorded. */
export interface EngineEvent {
  /** An EVENT_ constant. */
  readonly kind: number;
  readonly database: number;
  readonly slot: number;
  readonly key: Uint8Array;
}

export interface MemoryOptions {
  /** Secret 128-bit seed for the hash tables. */
  readonly seed: readonly [number, number, number, number];
  /** Maximum size of linear memory in bytes. */
  readonly limitBytes?: number;
}

export class Memory {
  /** All of linear memory. */
  bytes = new Uint8Array(0);
  /** Linear memory as 32-bit words: index = address >> 2. */
  u32 = new Uint32Array(0);
  /** Linear memory as doubles: index = address >> 3. */
  f64 = new Float64Array(0);
  /** Linear memory for unaligned access. */
  unaligned = new DataView(new ArrayBuffer(0));
  readonly wasm: Exports;
  readonly ceiling: Ceiling = new Ceiling(this);
  readonly sharedStrings: SharedStrings = new SharedStrings(this);
  /** All scratch spaces (scratch.ts). Compaction cannot move one that has grown. */
  readonly scratches: { shrink(): void }[] = [];
  /** The deadline of the running search query. */
  isSearchOverdue: (() => boolean) | undefined;
  /** Reads hits of the running search query. Returns false to stop the query, and must not throw. */
  takeSearchHits: ((ptr: number, length: number) => boolean) | undefined;
  /** Events that precede those in the engine's buffer. */
  #events: EngineEvent[] = [];

  constructor(options: MemoryOptions) {
    const exports = makeEngine({
      grown: () => this.refresh(),
      spillEvents: (list, listLength, header, key) => {
        this.#copyEvents({ ptr: list >>> 0, length: listLength >>> 0 });
        this.#copyEvent(header >>> 0, key >>> 0);
      },
      recallLoan: (block) => this.sharedStrings.unshare(block >>> 0),
      prepareRegex: (slot, pattern, length, cost) => {
        const { size, compileSteps } = prepareRegex(slot, this.#view(pattern, length));
        this.unaligned.setUint32(cost >>> 0, size, true);
        this.unaligned.setUint32((cost >>> 0) + 4, Math.min(compileSteps, 0xffff_ffff), true);
      },
      testRegex: (slot, text, length) => testRegex(slot, this.#view(text, length)),
      isSearchOverdue: () => Number(this.isSearchOverdue?.() ?? false),
      takeSearchHits: (hits, length) => Number(this.takeSearchHits?.(hits >>> 0, length) ?? true),
      runChecked: (at) => this.wasm.runCommand(at),
      abort: (message, file, line) => {
        throw failedAssertion(this.bytes, message, file, line);
      },
    });
    this.wasm = chosenEngine() === "debug" ? withChecks(exports) : exports;
    // The first detached buffer makes JavaScriptCore discard all optimised code that uses typed arrays. Detach one
    // before any code is optimised.
    this.refresh();
    this.wasm.memory.grow(0);
    this.refresh();
    this.ceiling.set(options.limitBytes ?? MEMORY_CEILING, 0);
    this.setU32(abi.STATE_PROTOCOL, 2);
    this.setU32(abi.STATE_STRING_MAX, abi.STRING_LIMIT);
    this.wasm.init(...options.seed);
  }

  refresh(): void {
    const { buffer } = this.wasm.memory;
    this.bytes = new Uint8Array(buffer);
    this.u32 = new Uint32Array(buffer);
    this.f64 = new Float64Array(buffer);
    this.unaligned = new DataView(buffer);
    this.ceiling.onGrown();
  }

  #view(ptr: number, length: number): Uint8Array {
    return this.bytes.subarray(ptr >>> 0, (ptr >>> 0) + length);
  }

  /** Formats a double as replies show it. */
  doubleText(value: number): string {
    const at = this.wasm.scoreText(value);
    let text = "";
    for (let i = 1; i <= this.bytes[at]!; i++) text += String.fromCharCode(this.bytes[at + i]!);
    return text;
  }

  getU32(at: number): number {
    return this.u32[at >>> 2] as number;
  }

  setU32(at: number, value: number): void {
    this.u32[at >>> 2] = value;
  }

  getF64(at: number): number {
    return this.f64[at >>> 3] as number;
  }

  setF64(at: number, value: number): void {
    this.f64[at >>> 3] = value;
  }

  /** Allocates a block of at least `length` bytes. Throws OUT_OF_MEMORY. */
  alloc(length: number): number {
    const ptr = this.wasm.alloc(length) >>> 0;
    if (ptr === 0) throw OUT_OF_MEMORY;
    return ptr;
  }

  free(ptr: number): void {
    this.wasm.free(ptr);
  }

  /** Copies a slice out of linear memory. */
  copy(slice: Slice): Uint8Array {
    return copyOf(this.bytes, slice.ptr, slice.length);
  }

  /** Enables or disables the recording of an event class (a CLASS_ constant). */
  enableEvents(eventClass: number, isWanted: boolean): void {
    const wanted = this.getU32(abi.STATE_EVENTS_WANTED);
    const bit = 1 << (eventClass >>> 8);
    this.setU32(abi.STATE_EVENTS_WANTED, isWanted ? wanted | bit : wanted & ~bit);
  }

  /**
   * Lets the engine omit the CLASS_MODIFIED events of keys that have none of these prefixes. With an empty list,
   * it omits none.
   * @param prefixes one character per byte
   */
  filterModifiedKeys(prefixes: readonly string[]): void {
    const count = prefixes.length > abi.MAX_KEY_PREFIXES ? 0 : prefixes.length;
    this.setU32(abi.STATE_KEY_FILTER_COUNT, count);
    for (let i = 0; i < count; i++) {
      const prefix = prefixes[i]!;
      const at = abi.STATE_KEY_FILTER + i * abi.KEY_PREFIX_BYTES;
      const length = Math.min(prefix.length, abi.KEY_PREFIX_BYTES - 1);
      this.bytes[at] = length;
      for (let n = 0; n < length; n++) this.bytes[at + 1 + n] = prefix.charCodeAt(n);
    }
  }

  /**
   * Lets the engine omit the CLASS_MODIFIED events of changes that only postpone a key's expiry, or that concern none
   * of these hash fields. With undefined, it omits none.
   * @param names one character per byte
   */
  filterModifiedFields(names: readonly string[] | undefined): void {
    const { wasm, bytes } = this;
    wasm.resetFieldFilter(names === undefined ? 0 : 1);
    for (const name of names ?? []) {
      const [at, length] = [wasm.sourceBuffer(), Math.min(name.length, abi.FILTERED_NAME_BYTES)];
      for (let n = 0; n < length; n++) bytes[at + n] = name.charCodeAt(n);
      wasm.addToFieldFilter(at, length);
    }
  }

  /** Returns true if recording is enabled for an event (an EVENT_ constant). */
  isEventEnabled(kind: number): boolean {
    const modified = isChange(kind) ? ANY_CHANGE : 0;
    return (this.getU32(abi.STATE_EVENTS_WANTED) & ((1 << (kind >>> 8)) | modified)) !== 0;
  }

  /**
   * Runs `change` with all events disabled, for example to load keys without notifications. The engine marks the
   * slots of the keys instead: see `Slots.takeUnreported`.
   */
  withoutEvents(change: () => void): void {
    const wanted = this.getU32(abi.STATE_EVENTS_WANTED);
    this.setU32(abi.STATE_EVENTS_WANTED, 1 << (abi.CLASS_UNREPORTED >>> 8));
    try {
      change();
    } finally {
      this.setU32(abi.STATE_EVENTS_WANTED, wanted);
    }
  }

  /** Runs `work` with the given handling of expired keys (an EXPIRED_ constant). */
  withExpired<T>(treatment: number, work: () => T): T {
    const keeps = this.getU32(abi.STATE_KEEP_EXPIRED);
    this.setU32(abi.STATE_KEEP_EXPIRED, treatment);
    try {
      return work();
    } finally {
      this.setU32(abi.STATE_KEEP_EXPIRED, keeps);
    }
  }

  /** Returns the slice that the last engine call stored in STATE_RESULT_PTR and STATE_RESULT_LENGTH. */
  result(): Slice {
    return { ptr: this.getU32(abi.STATE_RESULT_PTR), length: this.getU32(abi.STATE_RESULT_LENGTH) };
  }

  /** The monotonic time at which `nowMs` was read. Timeouts and idle times use it. */
  steadyMs = 0;

  /** The engine's current time, in Unix milliseconds. */
  set nowMs(value: number) {
    this.setF64(abi.STATE_NOW_MS, value);
  }

  get nowMs(): number {
    return this.getF64(abi.STATE_NOW_MS);
  }

  set database(index: number) {
    this.setU32(abi.STATE_DB, index);
  }

  get database(): number {
    return this.getU32(abi.STATE_DB);
  }

  /** Slot of the current request's first key, or NO_SLOT. */
  set slot(slot: number) {
    this.setU32(abi.STATE_SLOT, slot);
  }

  get slot(): number {
    return this.getU32(abi.STATE_SLOT);
  }

  /** Bytes in use by data and buffers. */
  get usedBytes(): number {
    return this.wasm.usedBytes();
  }

  /** Total size of the pages that contain allocated blocks, in bytes. */
  get activeBytes(): number {
    return this.wasm.activeBytes();
  }

  /** Total size of the empty pages that have not been returned to the operating system, in bytes. */
  get idleBytes(): number {
    return this.wasm.idleBytes();
  }

  /**
   * Returns a contiguous range of idle pages, at most `limit` bytes long, or undefined if there are none. A
   * page is idle if it is empty but has not been returned to the operating system. The returned pages no
   * longer count as idle, so the caller must release them to the operating system before the next engine
   * call.
   */
  takeIdle(limit: number): Slice | undefined {
    return this.wasm.takeIdle(limit >>> 16) === 0 ? undefined : this.result();
  }

  /** Unused bytes in the pages of small blocks (fragmentation). Scans every page. */
  get sparseBytes(): number {
    return this.wasm.sparseBytes();
  }

  /** Starts a defragmentation pass that empties sparsely used pages. Returns false if no page qualifies. */
  beginDefrag(): boolean {
    this.wasm.beginDefrag();
    return this.wasm.beginQuarantine() > 0;
  }

  /** Starts a defragmentation pass that packs all small blocks tightly. */
  beginPacking(): void {
    this.wasm.beginDefrag();
    this.wasm.quarantineSurplus();
  }

  /**
   * Continues the defragmentation pass.
   * @param budget approximate number of keys and elements to examine, at some tens of nanoseconds each
   * @returns true if work remains
   */
  defrag(budget: number): boolean {
    const hasMore = this.wasm.defrag(budget) !== 0;
    if (!hasMore) this.wasm.endQuarantine();
    return hasMore;
  }

  /** Aborts the defragmentation pass. */
  endDefrag(): void {
    this.wasm.endQuarantine();
  }

  /** Returns the number of blocks moved since the previous call. */
  takeMovedCount(): number {
    return this.wasm.takeMovedCount() >>> 0;
  }

  /**
   * Crashes the engine on purpose, for DEBUG SEGFAULT and similar commands. Throws a
   * WebAssembly.RuntimeError.
   * @param kind a FAULT_ constant: an out-of-bounds read or an `unreachable` instruction
   */
  fault(kind: number): never {
    this.wasm.fault(kind);
    throw new Error("the injected engine fault did not trap");
  }

  /** Returns the hash slot of a key in linear memory. */
  slotOf(key: Slice): number {
    return this.wasm.slotOf(key.ptr, key.length);
  }

  /** Visits the key events recorded since the previous call, in order, and clears them. */
  takeEvents(visit: (event: EngineEvent) => void): void {
    if (this.getU32(abi.STATE_EVENT_COUNT) === 0) return;
    this.wasm.takeEvents();
    this.#copyEvents(this.result());
    this.wasm.clearEvents();
    const events = this.#events;
    this.#events = [];
    for (const event of events) visit(event);
  }

  #copyEvents({ ptr, length }: Slice): void {
    for (let at = ptr; at < ptr + length; at += (EVENT_HEADER_BYTES + this.getU32(at + 4) + 3) & ~3)
      this.#copyEvent(at, at + EVENT_HEADER_BYTES);
  }

  #copyEvent(header: number, key: number): void {
    const head = this.getU32(header);
    this.#events.push({
      kind: head & 0xffff,
      database: head >>> 16,
      slot: this.getU32(header + 8),
      key: this.copy({ ptr: key, length: this.getU32(header + 4) }),
    });
  }
}
