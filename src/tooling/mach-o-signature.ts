// Gives a macOS executable an ad-hoc signature: the hashes of its pages, without a certificate. Bun does that for
// arm64. For x86-64 it leaves its own signature in the file, which no longer matches the pages.
import { createHash } from "node:crypto";

const LC_SEGMENT_64 = 0x19;
const LC_CODE_SIGNATURE = 0x1d;
const HEADER_BYTES = 32;
const PAGE_BITS = 12;
const PAGE_BYTES = 2 ** PAGE_BITS;
/** The size of a segment in memory is a multiple of this. */
const SEGMENT_ALIGNMENT = 16_384;
const SHA256 = { type: 2, bytes: 32 };

const SUPER_BLOB_MAGIC = 0xfa_de_0c_c0;
/** The header, and the index entry of the only blob. */
const SUPER_BLOB_BYTES = 20;
const DIRECTORY = { magic: 0xfa_de_0c_02, version: 0x2_04_00, headerBytes: 88 };
/** CS_ADHOC and CS_LINKER_SIGNED. `codesign` replaces such a signature without `--force`. */
const FLAGS = 0x2_00_02;
const CS_EXECSEG_MAIN_BINARY = 1n;
const IDENTIFIER = "slotmesh\0";

/** Returns the offset of a load command. Throws an Error if the file has none. */
function findCommand(file: Buffer, type: number, segment?: string): number {
  for (let i = 0, at = HEADER_BYTES; i < file.readUInt32LE(16); i++, at += file.readUInt32LE(at + 4)) {
    if (file.readUInt32LE(at) !== type) continue;
    if (segment === undefined || file.toString("latin1", at + 8, at + 24).startsWith(`${segment}\0`))
      return at;
  }
  throw new Error(`cannot sign the executable: it has no ${segment ?? "signature to replace"}`);
}

/** Returns a copy of a 64-bit Mach-O file, with a new signature in place of the one at its end. */
export function withAdHocSignature(original: Buffer): Buffer {
  const signatureCommand = findCommand(original, LC_CODE_SIGNATURE);
  const codeBytes = original.readUInt32LE(signatureCommand + 8);
  const pageCount = Math.ceil(codeBytes / PAGE_BYTES);
  const hashesAt = DIRECTORY.headerBytes + IDENTIFIER.length;
  const signatureBytes = SUPER_BLOB_BYTES + hashesAt + pageCount * SHA256.bytes;
  const file = Buffer.concat([original.subarray(0, codeBytes)], codeBytes + signatureBytes);

  // The load commands are in the first page, so they must be final before it is hashed.
  file.writeUInt32LE(signatureBytes, signatureCommand + 12);
  const linkEdit = findCommand(file, LC_SEGMENT_64, "__LINKEDIT");
  const linkEditBytes = file.length - Number(file.readBigUInt64LE(linkEdit + 40));
  const memoryBytes = Math.ceil(linkEditBytes / SEGMENT_ALIGNMENT) * SEGMENT_ALIGNMENT;
  file.writeBigUInt64LE(BigInt(memoryBytes), linkEdit + 32);
  file.writeBigUInt64LE(BigInt(linkEditBytes), linkEdit + 48);

  // Unlike the rest of the file, the signature is big-endian.
  const writeWords = (at: number, words: readonly number[]): void =>
    words.forEach((word, i) => file.writeUInt32BE(word, at + 4 * i));
  const at = codeBytes + SUPER_BLOB_BYTES;
  writeWords(codeBytes, [SUPER_BLOB_MAGIC, signatureBytes, 1, 0, SUPER_BLOB_BYTES]);
  writeWords(at, [DIRECTORY.magic, file.length - at, DIRECTORY.version, FLAGS]);
  writeWords(at + 16, [hashesAt, DIRECTORY.headerBytes, 0, pageCount, codeBytes]);
  file.set([SHA256.bytes, SHA256.type, 0, PAGE_BITS], at + 36);
  const text = findCommand(file, LC_SEGMENT_64, "__TEXT");
  file.writeBigUInt64BE(file.readBigUInt64LE(text + 40), at + 64);
  file.writeBigUInt64BE(file.readBigUInt64LE(text + 48), at + 72);
  file.writeBigUInt64BE(CS_EXECSEG_MAIN_BINARY, at + 80);
  file.write(IDENTIFIER, at + DIRECTORY.headerBytes);
  for (let page = 0; page < pageCount; page++) {
    const bytes = file.subarray(page * PAGE_BYTES, Math.min((page + 1) * PAGE_BYTES, codeBytes));
    file.set(createHash("sha256").update(bytes).digest(), at + hashesAt + page * SHA256.bytes);
  }
  return file;
}
