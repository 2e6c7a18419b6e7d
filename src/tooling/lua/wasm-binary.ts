// A minimal reader and writer for the WebAssembly binary format, used to patch the Lua interpreter (see
// patch.ts).
import { Buffer } from "node:buffer";

export const GLOBAL_SECTION = 6;
export const CODE_SECTION = 10;

/** The magic number and the version. */
const HEADER_BYTES = 8;
const LOOP = 0x03;
const CALL = 0x10;

export class Cursor {
  at = 0;

  constructor(private readonly bytes: Uint8Array) {}

  get isAtEnd(): boolean {
    return this.at >= this.bytes.length;
  }

  byte(): number {
    return this.bytes[this.at++]!;
  }

  /** Reads an unsigned LEB128 number. It can also be used to skip a signed LEB128 number. */
  number(): number {
    let value = 0;
    for (let factor = 1; ; factor *= 128) {
      const byte = this.byte();
      value += (byte & 127) * factor;
      if (byte < 128) return value;
    }
  }

  /** Reads a length and that many bytes. */
  sized(): Uint8Array {
    const length = this.number();
    this.at += length;
    return this.bytes.subarray(this.at - length, this.at);
  }
}

/** Encodes an unsigned LEB128 number. */
export function encoded(value: number): Uint8Array {
  const bytes: number[] = [];
  let rest = value;
  for (; rest >= 128; rest >>>= 7) bytes.push((rest & 127) | 128);
  return Uint8Array.from([...bytes, rest]);
}

/** Returns the bytes, preceded by their length. */
export const sized = (bytes: Uint8Array): Uint8Array => Buffer.concat([encoded(bytes.length), bytes]);

/** Returns the content of a section, which must exist. */
export function sectionOf(module: Uint8Array, id: number): Uint8Array {
  const cursor = new Cursor(module);
  for (cursor.at = HEADER_BYTES; !cursor.isAtEnd; cursor.sized())
    if (cursor.byte() === id) return cursor.sized();
  throw new Error(`the WebAssembly module has no section ${id}`);
}

/** Returns the function bodies of a module. Imported functions have none. */
export const bodiesOf = (module: Uint8Array): Uint8Array[] =>
  entriesOf(module, CODE_SECTION, (cursor) => cursor.sized());

/** Returns the entries of a section. `read` consumes one entry. */
export function entriesOf<T>(module: Uint8Array, id: number, read: (cursor: Cursor) => T): T[] {
  const cursor = new Cursor(sectionOf(module, id));
  return Array.from({ length: cursor.number() }, () => read(cursor));
}

/** Returns the module with the content of some sections rewritten. `changes` is keyed by section id. */
export function rewriteSections(
  module: Uint8Array,
  changes: Readonly<Record<number, (content: Uint8Array) => Uint8Array>>,
): Uint8Array<ArrayBuffer> {
  const cursor = new Cursor(module);
  const parts = [module.subarray(0, HEADER_BYTES)];
  for (cursor.at = HEADER_BYTES; !cursor.isAtEnd;) {
    const id = cursor.byte();
    const original = cursor.sized();
    const content = changes[id]?.(original) ?? original;
    parts.push(Uint8Array.of(id), encoded(content.length), content);
  }
  return Buffer.concat(parts);
}

/** Returns the content of a section with more entries at its end. */
export function appendEntries(section: Uint8Array, entries: readonly Uint8Array[]): Uint8Array {
  const cursor = new Cursor(section);
  const count = cursor.number();
  return Buffer.concat([encoded(count + entries.length), section.subarray(cursor.at), ...entries]);
}

/** Returns the content of a code section. */
export const codeSection = (bodies: readonly Uint8Array[]): Uint8Array =>
  Buffer.concat([encoded(bodies.length), ...bodies.flatMap((body) => [encoded(body.length), body])]);

/** Returns a function body in which every iteration of every loop starts with `code`. */
export function prefixLoops(body: Uint8Array, code: Uint8Array): Uint8Array {
  return rewriteOperands(body, LOOP, (blockType) => Buffer.concat([blockType, code]));
}

/** Returns a function body in which each call goes to the function index that `targetOf` returns. */
export function redirectCalls(body: Uint8Array, targetOf: (index: number) => number): Uint8Array {
  return rewriteOperands(body, CALL, (index) => encoded(targetOf(new Cursor(index).number())));
}

/** Replaces the immediate operands of every instruction with the opcode `wanted`. */
function rewriteOperands(
  body: Uint8Array,
  wanted: number,
  change: (operands: Uint8Array) => Uint8Array,
): Uint8Array {
  const cursor = new Cursor(body);
  for (let left = cursor.number() * 2; left > 0; left--) cursor.number(); // locals: count and type
  const parts: Uint8Array[] = [];
  let copied = 0;
  while (!cursor.isAtEnd) {
    const opcode = cursor.byte();
    const operandsAt = cursor.at;
    skipImmediates(cursor, opcode);
    if (opcode !== wanted) continue;
    parts.push(body.subarray(copied, operandsAt), change(body.subarray(operandsAt, cursor.at)));
    copied = cursor.at;
  }
  return copied === 0 ? body : Buffer.concat([...parts, body.subarray(copied)]);
}

/**
 * Skips the immediate operands of an instruction. Supports WebAssembly 1.0 and the sign-extension
 * instructions.
 */
export function skipImmediates(cursor: Cursor, opcode: number): void {
  let numbers = 0;
  if (opcode > 0xc4) throw new Error(`unsupported WebAssembly opcode ${opcode}`);
  if (opcode > 0x44) return; // numeric instructions
  if (opcode >= 0x43)
    cursor.at += opcode === 0x43 ? 4 : 8; // f32.const, f64.const
  else if (opcode >= 0x3f)
    numbers = 1; // memory.size, memory.grow, integer constants
  else if (opcode >= 0x28 || opcode === 0x11)
    numbers = 2; // loads, stores, call_indirect
  else if (opcode >= 0x20)
    numbers = 1; // locals and globals
  else if (opcode === 0x0e)
    numbers = cursor.number() + 1; // br_table
  else if (opcode >= 0x02 && opcode <= 0x04)
    numbers = 1; // block, loop, if
  else if (opcode === 0x0c || opcode === 0x0d || opcode === 0x10) numbers = 1; // br, br_if, call
  for (; numbers > 0; numbers--) cursor.number();
}
