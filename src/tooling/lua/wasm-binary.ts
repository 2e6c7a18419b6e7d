// A minimal reader and writer for the WebAssembly binary format, used to patch the Lua interpreter (see
// patch.ts).
import { Buffer } from "node:buffer";

export const GLOBAL_SECTION = 6;
export const CODE_SECTION = 10;

/** The magic number and the version. */
const HEADER_BYTES = 8;
const LOOP = 0x03;
const CALL = 0x10;
const CALL_INDIRECT = 0x11;
const GLOBAL_GET = 0x23;
const GLOBAL_SET = 0x24;
const END = 0x0b;
const BULK_PREFIX = 0xfc;
const SIMD_PREFIX = 0xfd;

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
    return this.since(this.at - length);
  }

  /** Returns the bytes from `start` up to the cursor. */
  since(start: number): Uint8Array {
    return this.bytes.subarray(start, this.at);
  }

  /** Reads a constant expression, such as the initial value of a global. */
  expression(): Uint8Array {
    const start = this.at;
    for (let opcode = this.byte(); opcode !== END; opcode = this.byte()) skipImmediates(this, opcode);
    return this.since(start);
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

/** Returns the content of a section, or undefined if the module has no such section. */
export function sectionOf(module: Uint8Array, id: number): Uint8Array | undefined {
  const cursor = new Cursor(module);
  for (cursor.at = HEADER_BYTES; !cursor.isAtEnd; cursor.sized())
    if (cursor.byte() === id) return cursor.sized();
  return undefined;
}

/** Returns the number of entries in a section. */
export const countOf = (module: Uint8Array, id: number): number =>
  new Cursor(sectionOf(module, id) ?? encoded(0)).number();

/** Returns the function bodies of a module. Imported functions have none. */
export const bodiesOf = (module: Uint8Array): Uint8Array[] =>
  entriesOf(module, CODE_SECTION, (cursor) => cursor.sized());

/** Returns the entries of a section. `read` consumes one entry. */
export function entriesOf<T>(module: Uint8Array, id: number, read: (cursor: Cursor) => T): T[] {
  const cursor = new Cursor(sectionOf(module, id) ?? encoded(0));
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
  return rewriteOperands(body, { [LOOP]: (blockType) => Buffer.concat([blockType, code]) });
}

/**
 * Returns a function body with the indexes of another module.
 * @param functionOf maps the index of a called function
 * @param firstGlobal the new index of global 0
 * @param firstType the new index of type 0
 */
export function relocate(
  body: Uint8Array,
  functionOf: (index: number) => number,
  firstGlobal: number,
  firstType: number,
): Uint8Array {
  const moveGlobal = (index: Uint8Array): Uint8Array => encoded(firstGlobal + new Cursor(index).number());
  return rewriteOperands(body, {
    [CALL]: (index) => encoded(functionOf(new Cursor(index).number())),
    [GLOBAL_GET]: moveGlobal,
    [GLOBAL_SET]: moveGlobal,
    [CALL_INDIRECT]: (type) => Buffer.concat([encoded(firstType + new Cursor(type).number()), encoded(0)]),
  });
}

/** Replaces the immediate operands of instructions. `changes` is keyed by opcode. */
function rewriteOperands(
  body: Uint8Array,
  changes: Readonly<Record<number, (operands: Uint8Array) => Uint8Array>>,
): Uint8Array {
  return rewriteInstructions(body, (instruction) => {
    const operands = changes[instruction[0]!]?.(instruction.subarray(1));
    return operands && Buffer.concat([instruction.subarray(0, 1), operands]);
  });
}

/** Replaces each instruction for which `change` returns code. */
export function rewriteInstructions(
  body: Uint8Array,
  change: (instruction: Uint8Array) => Uint8Array | undefined,
): Uint8Array {
  const cursor = new Cursor(body);
  for (let left = cursor.number() * 2; left > 0; left--) cursor.number(); // locals: count and type
  const parts: Uint8Array[] = [];
  let copied = 0;
  while (!cursor.isAtEnd) {
    const start = cursor.at;
    skipImmediates(cursor, cursor.byte());
    const code = change(cursor.since(start));
    if (code === undefined) continue;
    parts.push(body.subarray(copied, start), code);
    copied = cursor.at;
  }
  return copied === 0 ? body : Buffer.concat([...parts, body.subarray(copied)]);
}

/**
 * Skips the immediate operands of an instruction. Supports WebAssembly 1.0, sign extension, saturating conversions,
 * `memory.copy`, `memory.fill` and SIMD.
 */
export function skipImmediates(cursor: Cursor, opcode: number): void {
  let numbers = 0;
  if (opcode === BULK_PREFIX) return skipBulk(cursor);
  if (opcode === SIMD_PREFIX) return skipSimd(cursor);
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

function skipBulk(cursor: Cursor): void {
  const operation = cursor.number();
  if (operation === 10)
    cursor.at += 2; // memory.copy
  else if (operation === 11)
    cursor.at++; // memory.fill
  else if (operation > 7) throw new Error(`unsupported WebAssembly opcode ${BULK_PREFIX} ${operation}`);
}

function skipSimd(cursor: Cursor): void {
  const operation = cursor.number();
  const hasAddress = operation <= 11 || (operation >= 84 && operation <= 93);
  if (hasAddress) for (let i = 0; i < 2; i++) cursor.number();
  if (operation === 12 || operation === 13) cursor.at += 16; // v128.const, i8x16.shuffle
  if ((operation >= 21 && operation <= 34) || (operation >= 84 && operation <= 91)) cursor.at++; // a lane
}
