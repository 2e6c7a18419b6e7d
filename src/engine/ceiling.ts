// The ceiling of the engine's memory, the reserve below it (assembly/heap/reserve.ts), and compaction
// (assembly/services/compact.ts). All sizes are in bytes.
import {
  PAGE_BYTES,
  STATE_LACKED_PAGES,
  STATE_LACKED_RUN,
  STATE_MEMORY_LIMIT,
  STATE_RESERVE_PAGES,
  STATE_WRITE_KIND,
  WRITE_ADDS,
} from "../../assembly/abi.ts";
import type { Exports } from "./exports.ts";

/** Maximum size of linear memory. */
export const MEMORY_CEILING = 2 ** 32 - PAGE_BYTES;

/** The share of the reserve that is kept contiguous, for replies and for the buffers of background tasks. */
const WORKING_SHARE = 1 / 8;
/** What a snapshot needs. It matters if a loaded file has filled the reserve. */
const MIN_WORKING_BYTES = 8 * PAGE_BYTES;
/** The most and the least that loaded data grows in the reserve between two passes of `shrinkEncodings`. */
const MAX_SHRINK_STEP_SHARE = 1 / 4;
const MIN_SHRINK_STEP_BYTES = 4 * PAGE_BYTES;
/** The most memory that loading takes, per byte of JSON text. */
const MAX_DOCUMENT_LOAD_FACTOR = 12;
/** The share of the free memory that compaction can usually make contiguous. */
const JOINABLE_SHARE = 7 / 8;
const RELEASE_BLOCKS = 65_536;

/** What a failed allocation needed. */
export interface Shortage {
  readonly contiguousBytes: number;
  /** 0 if enough memory was available, but not in one piece. */
  readonly totalBytes: number;
}

interface Engine {
  readonly wasm: Exports;
  readonly bytes: Uint8Array;
  getU32(at: number): number;
  setU32(at: number, value: number): void;
  setF64(at: number, value: number): void;
}

const pagesFor = (bytes: number): number => Math.ceil(bytes / PAGE_BYTES);

export class Ceiling {
  bytes = MEMORY_CEILING;
  /** The reserve without the part for the largest value. */
  fixedReserveBytes = 0;
  /**
   * True once memory has grown so far that one more request could reach the reserve: its value needs room
   * twice, as data and in the reserve. Until then, requests need no check.
   */
  isNear = false;
  onNear: () => void = () => {};
  /**
   * Frees derived data for data from a master or a file.
   * @param isUrgent true if that data does not fit at all, false if it only extends into the reserve
   */
  giveWay: (isUrgent: boolean) => void = () => {};
  /** Minimum of `#overflowBytes` since the last pass of `shrinkEncodings`. */
  #leastOverflowBytes = 0;

  constructor(private readonly engine: Engine) {}

  set(bytes: number, reserveBytes: number): void {
    this.bytes = Math.min(bytes, MEMORY_CEILING);
    this.fixedReserveBytes = reserveBytes;
    this.engine.setF64(STATE_MEMORY_LIMIT, this.bytes);
    this.engine.setU32(STATE_RESERVE_PAGES, pagesFor(reserveBytes));
    this.onGrown();
  }

  onGrown(): void {
    if (this.isNear || this.engine.bytes.length * 2 < this.bytes - this.fixedReserveBytes) return;
    this.isNear = true;
    this.onNear();
  }

  /** Data that still fits below the reserve; negative if the data extends into the reserve. */
  get headroomBytes(): number {
    return this.engine.wasm.headroomBytes();
  }

  /** Memory in use, without large buffers. */
  get dataBytes(): number {
    return this.heapBytes - this.reserveBytes - this.headroomBytes;
  }

  get reserveBytes(): number {
    return this.engine.wasm.reservedBytes();
  }

  /** The memory for data, buffers and the reserve together. */
  get heapBytes(): number {
    return this.engine.wasm.heapPages() * PAGE_BYTES;
  }

  /** Whole pages that are unused, including those of the reserve. */
  get availableBytes(): number {
    return this.engine.wasm.availablePages() * PAGE_BYTES;
  }

  /** Pages that packing the small blocks would add to `availableBytes`. Scans every page. */
  get surplusBytes(): number {
    return this.engine.wasm.surplusSlabs() * PAGE_BYTES;
  }

  hasContiguous(bytes: number): boolean {
    return this.engine.wasm.hasRun(pagesFor(bytes)) !== 0;
  }

  /** Returns the shortage of the last failed allocation, once. Frees what the failed command left. */
  takeShortage(): Shortage | undefined {
    const { engine } = this;
    const contiguousBytes = engine.getU32(STATE_LACKED_RUN) * PAGE_BYTES;
    if (contiguousBytes === 0) return undefined;
    engine.setU32(STATE_LACKED_RUN, 0);
    while (engine.wasm.releaseWaiting(RELEASE_BLOCKS) !== 0);
    return { contiguousBytes, totalBytes: engine.getU32(STATE_LACKED_PAGES) * PAGE_BYTES };
  }

  /** Runs `work` under the limit of a command that adds data. */
  whileAdding<T>(work: () => T): T {
    const kind = this.engine.getU32(STATE_WRITE_KIND);
    this.engine.setU32(STATE_WRITE_KIND, WRITE_ADDS);
    try {
      return work();
    } finally {
      this.engine.setU32(STATE_WRITE_KIND, kind);
    }
  }

  /**
   * Compacts memory unless it has the given room already. Returns true if it has the room afterwards. Slices of
   * keys, values and earlier results become invalid, so call it only between commands.
   * @param isForced true for data from a master or a file, which must be stored however long that takes
   */
  compact(contiguousBytes: number, isForced: boolean, totalBytes = 0): boolean {
    const [contiguous, total] = [pagesFor(contiguousBytes), pagesFor(totalBytes)];
    if (this.engine.wasm.compact(contiguous, total, isForced ? 1 : 0) !== 0) return true;
    if (!isForced) return false;
    const { headroomBytes } = this;
    this.giveWay(true);
    return this.headroomBytes > headroomBytes && this.engine.wasm.compact(contiguous, total, 1) !== 0;
  }

  /**
   * Gives collections their smallest encodings (assembly/services/reencode.ts) each time the data has grown by a step in
   * the reserve. Call it while data arrives from a master or a file. Values move, as in `compact`.
   */
  shrinkEncodings(): void {
    if (!this.isNear) return;
    if (this.#overflowBytes > 0) this.giveWay(false);
    const overflowBytes = this.#overflowBytes;
    this.#leastOverflowBytes = Math.min(this.#leastOverflowBytes, overflowBytes);
    const grownBytes = overflowBytes - this.#leastOverflowBytes;
    if (grownBytes <= MIN_SHRINK_STEP_BYTES) return;
    // Steps shrink with the rest of the reserve, because a pass needs free memory.
    const restBytes = this.reserveBytes - overflowBytes;
    if (grownBytes <= Math.min(this.fixedReserveBytes * MAX_SHRINK_STEP_SHARE, restBytes / 2)) return;
    this.engine.wasm.shrinkEncodings();
    this.#leastOverflowBytes = this.#overflowBytes;
  }

  /** The part of the reserve that data has taken. */
  get #overflowBytes(): number {
    return Math.max(0, -this.headroomBytes);
  }

  /** Like `compact`, for code that cannot compact when its allocation fails, such as a snapshot. */
  keepWorkingRoom(): void {
    if (
      this.isNear &&
      !this.compact(Math.max(MIN_WORKING_BYTES, this.fixedReserveBytes * WORKING_SHARE), false)
    )
      this.compact(MIN_WORKING_BYTES, false);
  }

  /**
   * Like `compact`, for an input buffer and the value that is built from it. A buffer cannot move, so it could
   * otherwise divide the free memory into two parts that are both too small for the value. Returns false if
   * there may be room only for the buffer.
   */
  compactForInput(bytes: number, isForced: boolean): boolean {
    if (this.compact(2 * (bytes + 2 * PAGE_BYTES), isForced)) return true;
    this.compact(bytes, isForced);
    return false;
  }

  /**
   * Like a forced `compact`, for `bytes` of a module's value. A JSON document can need many times its text while it
   * loads. The reserve has that room, but its size is unknown before the text is parsed.
   */
  compactForModuleValue(bytes: number): void {
    this.compact(Math.min(bytes * MAX_DOCUMENT_LOAD_FACTOR, this.availableBytes * JOINABLE_SHARE), true);
  }
}
