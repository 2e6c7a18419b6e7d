// Computes the digest of a string, whole or in pieces. A HyperLogLog counts by its registers, because Redis's PFCOUNT
// updates its cached cardinality, and `hll-sparse-max-bytes` decides its encoding. See assembly/hyperloglog/format.ts.
import { bytesOf } from "../../base/byte-text.ts";
import { Digest } from "./digest.ts";
import type { ValueDigest } from "./model.ts";

/** A string is mixed in blocks of this size, wherever its pieces end. Every HyperLogLog is shorter than a block. */
const BLOCK_BYTES = 65_536;

const HLL_MAGIC = bytesOf("HYLL");
const HLL_HEADER_BYTES = 16;
const [DENSE, SPARSE] = [0, 1];
const REGISTER_COUNT = 16_384;
const REGISTER_BITS = 6;

export function digestString(value: Uint8Array): ValueDigest {
  const content = new Digest();
  const registers = registersOf(value);
  // The number keeps a HyperLogLog apart from a string that spells out its registers.
  if (registers !== undefined) content.mixNumber(REGISTER_COUNT).mixBytes(registers);
  else
    for (let at = 0; at < value.length; at += BLOCK_BYTES)
      content.mixBytes(value, at, Math.min(value.length, at + BLOCK_BYTES));
  return { type: "string", content };
}

/** Gives the same result as `digestString` of the concatenated pieces. */
export class StringDigester {
  readonly #block = new Uint8Array(BLOCK_BYTES);
  #length = 0;
  /** Undefined until the first block is full. */
  #content: Digest | undefined;

  append(piece: Uint8Array): void {
    for (let at = 0; at < piece.length;) {
      const part = piece.subarray(at, at + BLOCK_BYTES - this.#length);
      this.#block.set(part, this.#length);
      at += part.length;
      this.#length = (this.#length + part.length) % BLOCK_BYTES;
      if (this.#length === 0) (this.#content ??= new Digest()).mixBytes(this.#block);
    }
  }

  finish(): ValueDigest {
    const rest = this.#block.subarray(0, this.#length);
    if (this.#content === undefined) return digestString(rest);
    return { type: "string", content: rest.length === 0 ? this.#content : this.#content.mixBytes(rest) };
  }
}

/** Returns one byte per register, or undefined unless the string is a valid HyperLogLog. */
function registersOf(value: Uint8Array): Uint8Array | undefined {
  if (value.length < HLL_HEADER_BYTES || value[0] !== HLL_MAGIC[0]) return undefined;
  if (!HLL_MAGIC.every((byte, i) => value[i] === byte)) return undefined;
  const encoding = value[HLL_MAGIC.length];
  const body = value.subarray(HLL_HEADER_BYTES);
  if (encoding === DENSE) return denseRegisters(body);
  return encoding === SPARSE ? sparseRegisters(body) : undefined;
}

function denseRegisters(body: Uint8Array): Uint8Array | undefined {
  if (body.length * 8 !== REGISTER_COUNT * REGISTER_BITS) return undefined;
  const registers = new Uint8Array(REGISTER_COUNT);
  for (let i = 0, bit = 0; i < REGISTER_COUNT; i++, bit += REGISTER_BITS) {
    const pair = body[bit >> 3]! | ((body[(bit >> 3) + 1] ?? 0) << 8);
    registers[i] = (pair >> (bit & 7)) & 0x3f;
  }
  return registers;
}

/** The opcodes are described in assembly/hyperloglog/sparse.ts. */
function sparseRegisters(body: Uint8Array): Uint8Array | undefined {
  const registers = new Uint8Array(REGISTER_COUNT);
  let filled = 0;
  let at = 0;
  while (at < body.length && filled < REGISTER_COUNT) {
    const opcode = body[at++]!;
    if (opcode >= 0x80) {
      const end = filled + (opcode & 3) + 1;
      registers.fill(((opcode >> 2) & 0x1f) + 1, filled, end);
      filled = end;
    } else if (opcode >= 0x40) filled += (((opcode & 0x3f) << 8) | (body[at++] ?? 0)) + 1;
    else filled += opcode + 1;
  }
  return at === body.length && filled === REGISTER_COUNT ? registers : undefined;
}
