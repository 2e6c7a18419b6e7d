// Builds the arguments of a call to a search index, and copies them to the engine.
import { Buffer } from "node:buffer";
import * as abi from "../../../assembly/abi.ts";
import type { Memory } from "../memory.ts";
import { DERIVED_MARKS, isDerived } from "./model.ts";

const FIRST_BYTES = 4096;
const KEPT_BYTES = 65_536;
/** Below this length, a loop copies a text faster than a call of the runtime. */
const SHORT_TEXT = 32;
/** Follows all tags, so that the count of terms omits empty and missing values. */
const ABSENCE_RANGE = 0xffff;

/** Two views of one buffer. Creating a view takes longer than encoding a small input. */
interface Views {
  readonly view: DataView;
  readonly bytes: Uint8Array;
}

function allocate(size: number): Views {
  const buffer = new ArrayBuffer(size);
  return { view: new DataView(buffer), bytes: new Uint8Array(buffer) };
}

/** The buffer of the last input, for the next one. */
let spare: Views | undefined;

/** Returns the range of the dictionary that contains a term of the TEXT fields. */
export function rangeOfTerm(term: string): number {
  if (!isDerived(term)) return abi.SEARCH_WORD_RANGE;
  return term[0] === DERIVED_MARKS.absence ? ABSENCE_RANGE : abi.SEARCH_DERIVED_RANGE;
}

export const rangeOfTags = (field: number): number => abi.SEARCH_FIRST_TAG_RANGE + field;

/** Each method appends, unless it takes an offset. */
export class Input {
  length = 0;
  #views: Views;

  constructor() {
    this.#views = spare ?? allocate(FIRST_BYTES);
    spare = undefined;
  }

  /** Appends undefined bytes, and returns their offset. */
  skip(bytes: number): number {
    const at = this.length;
    this.length += bytes;
    if (this.length > this.#views.bytes.length) {
      const larger = allocate(Math.max(this.length, 2 * at));
      larger.bytes.set(this.#views.bytes);
      this.#views = larger;
    }
    return at;
  }

  setU32(at: number, value: number): void {
    this.#views.view.setUint32(at, value, true);
  }

  u32(value: number): void {
    this.setU32(this.skip(4), value);
  }

  f32(value: number): void {
    const at = this.skip(4);
    this.#views.view.setFloat32(at, value, true);
  }

  f64(value: number): void {
    const at = this.skip(8);
    this.#views.view.setFloat64(at, value, true);
  }

  bytes(source: ArrayBufferView): void {
    const at = this.skip(source.byteLength);
    this.#views.bytes.set(new Uint8Array(source.buffer, source.byteOffset, source.byteLength), at);
  }

  /** Appends a vector. The engine reads `dimensions` values, so any other length is a bug. */
  vector(values: Float32Array, dimensions: number | undefined): void {
    if (values.length !== dimensions) throw new Error("a vector does not have the dimensions of its field");
    this.bytes(values);
  }

  text(text: string): void {
    const at = this.skip(text.length);
    const bytes = this.#views.bytes;
    if (text.length >= SHORT_TEXT) Buffer.from(bytes.buffer).write(text, at, text.length, "latin1");
    else for (let i = 0; i < text.length; i++) bytes[at + i] = text.charCodeAt(i);
  }

  /** Appends a text, padded to a multiple of 4 bytes. */
  paddedText(text: string): void {
    this.text(text);
    this.skip(-this.length & 3);
  }

  /** Appends a term as the dictionary stores it, after its length. */
  term(range: number, text: string): void {
    this.u32(abi.SEARCH_RANGE_BYTES + text.length);
    const at = this.skip(abi.SEARCH_RANGE_BYTES);
    this.#views.view.setUint16(at, range);
    this.paddedText(text);
  }

  /** Copies the input to the engine, and ends its use. Returns false if out of memory. */
  send(memory: Memory): boolean {
    const address = this.length < 2 ** 31 ? memory.wasm.searchInput(this.length) >>> 0 : 0;
    const { bytes } = this.#views;
    if (address !== 0) memory.bytes.set(bytes.subarray(0, this.length), address);
    if (bytes.length <= KEPT_BYTES) spare = this.#views;
    return address !== 0;
  }
}
