// Reads a document from untrusted CBOR (RFC 8949), in which RedisJSON 8.8 saves it. Forms that RedisJSON does not
// write count as corrupt: indefinite lengths, byte strings, keys that are not text, NaN and the infinities.
//
//   item  | major type, 3 bits | info, 5 bits | big-endian argument, if `info` is 24 to 27 | content |
import { REFUSED_OUT_OF_MEMORY } from "../../../status";
import { isUtf8 } from "../../../base/utf8";
import { RDB_PAYLOAD_DAMAGED } from "../../../rdb/format";
import { MAX_DEPTH, MAX_TEXT_BYTES, refuseDepth, refuseSize } from "../limits";
import { Builder } from "../tree/builder";
import { Cell, FALSE, NULL, TRUE } from "../tree/cell";
import { Document } from "../tree/document";
import { addDouble, addInteger, addString, addUnsigned } from "../tree/scalars";
import { TypedItems, halfToDouble } from "./numbers";

const MAJOR_UNSIGNED: u32 = 0;
const MAJOR_NEGATIVE: u32 = 1;
const MAJOR_BYTES: u32 = 2;
const MAJOR_TEXT: u32 = 3;
const MAJOR_ARRAY: u32 = 4;
const MAJOR_MAP: u32 = 5;
const MAJOR_TAG: u32 = 6;
const MAJOR_SIMPLE: u32 = 7;

const INFO_FALSE: u32 = 20;
const INFO_TRUE: u32 = 21;
const INFO_NULL: u32 = 22;
const INFO_8_BITS: u32 = 24;
const INFO_16_BITS: u32 = 25;
const INFO_32_BITS: u32 = 26;
const INFO_64_BITS: u32 = 27;

/** A `read` method pushes one value on the `Builder`. It returns 0, RDB_PAYLOAD_DAMAGED or a refusal. */
@unmanaged
class Reader {
  /** With `major` and `info`, the head of the current item. */
  argument: u64;
  major: u32;
  info: u32;
  document: Document;
  at: usize;
  end: usize;
  /** A lower bound of the text's length. It stops an oversized document before that exhausts the memory. */
  leastTextBytes: u32;

  /** @param depth the number of containers around the value */
  readValue(depth: u32): i32 {
    if (!this.takeHead()) return RDB_PAYLOAD_DAMAGED;
    const argument = this.argument;
    switch (this.major) {
      case MAJOR_UNSIGNED:
        return push(addUnsigned(this.document, argument));
      case MAJOR_NEGATIVE:
        return <i64>argument < 0 ? RDB_PAYLOAD_DAMAGED : push(addInteger(this.document, ~argument));
      case MAJOR_TEXT:
        return this.readString();
      case MAJOR_ARRAY:
      case MAJOR_MAP:
        return this.readContainer(depth);
      case MAJOR_TAG:
        return this.readTypedArray(depth);
      case MAJOR_SIMPLE:
        return this.readSimple();
      default:
        return RDB_PAYLOAD_DAMAGED;
    }
  }

  private takeHead(): bool {
    if (this.at == this.end) return false;
    const first = <u32>load<u8>(this.at++);
    this.major = first >> 5;
    this.argument = this.info = first & 31;
    if (this.info < INFO_8_BITS) return true;
    const bytes: u32 = 1 << (this.info - INFO_8_BITS);
    if (this.info > INFO_64_BITS || !this.has(bytes)) return false;
    this.argument = 0;
    for (let i: u32 = 0; i < bytes; i++) this.argument = (this.argument << 8) | load<u8>(this.at++);
    return true;
  }

  private has(bytes: u64): bool {
    return bytes <= <u64>(this.end - this.at);
  }

  /** Returns false if the document has become too large. */
  private addText(bytes: u32): bool {
    this.leastTextBytes += bytes;
    return this.leastTextBytes <= MAX_TEXT_BYTES;
  }

  private readString(): i32 {
    const start = this.at;
    const length = <u32>this.argument;
    if (!this.has(this.argument) || !isUtf8(start, length)) return RDB_PAYLOAD_DAMAGED;
    this.at += length;
    return this.addText(length) ? push(addString(this.document, start, length)) : refuseSize();
  }

  private readSimple(): i32 {
    switch (this.info) {
      case INFO_FALSE:
        return push(FALSE);
      case INFO_TRUE:
        return push(TRUE);
      case INFO_NULL:
        return push(NULL);
      case INFO_16_BITS:
        return this.pushFloat(halfToDouble(<u32>this.argument));
      case INFO_32_BITS:
        return this.pushFloat(reinterpret<f32>(<u32>this.argument));
      case INFO_64_BITS:
        return this.pushFloat(reinterpret<f64>(this.argument));
      default:
        return RDB_PAYLOAD_DAMAGED;
    }
  }

  private pushFloat(value: f64): i32 {
    return isFinite(value) ? push(addDouble(this.document, value)) : RDB_PAYLOAD_DAMAGED;
  }

  private readContainer(depth: u32): i32 {
    if (!this.has(this.argument)) return RDB_PAYLOAD_DAMAGED;
    const isMap = this.major == MAJOR_MAP;
    const count = <u32>this.argument;
    const start = Builder.position();
    let status = this.checkLimits(depth, count);
    for (let i: u32 = 0; i < count && status == 0; i++) {
      if (isMap)
        status = this.takeHead() && this.major == MAJOR_TEXT ? this.readString() : RDB_PAYLOAD_DAMAGED;
      if (status == 0) status = this.readValue(depth + 1);
    }
    return status != 0 ? status : this.close(start, isMap);
  }

  private readTypedArray(depth: u32): i32 {
    const tag = this.argument;
    const itemBytes = TypedItems.bytes(tag);
    if (itemBytes == 0 || !this.takeHead() || this.major != MAJOR_BYTES) return RDB_PAYLOAD_DAMAGED;
    if (!this.has(this.argument) || this.argument % itemBytes != 0) return RDB_PAYLOAD_DAMAGED;
    const end = this.at + <u32>this.argument;
    const start = Builder.position();
    let status = this.checkLimits(depth, <u32>this.argument / itemBytes);
    for (; this.at < end && status == 0; this.at += itemBytes) status = this.readTypedItem(tag);
    return status != 0 ? status : this.close(start, false);
  }

  private readTypedItem(tag: u64): i32 {
    if (TypedItems.areFloats(tag)) return this.pushFloat(TypedItems.floatAt(tag, this.at));
    const bits = TypedItems.integerAt(tag, this.at);
    return push(
      TypedItems.areSigned(tag) ? addInteger(this.document, bits) : addUnsigned(this.document, bits),
    );
  }

  /** Checks a container. Each item has at least a digit and a comma. */
  private checkLimits(depth: u32, count: u32): i32 {
    if (depth == MAX_DEPTH) return refuseDepth();
    return this.addText(count * 2) ? 0 : refuseSize();
  }

  private close(start: u32, isMap: bool): i32 {
    const isClosed = isMap
      ? Builder.closeObject(this.document, start)
      : Builder.closeArray(this.document, start);
    return isClosed ? 0 : REFUSED_OUT_OF_MEMORY;
  }
}

function push(cell: Cell): i32 {
  return Builder.push(cell) ? 0 : REFUSED_OUT_OF_MEMORY;
}

const READER: usize = memory.data(offsetof<Reader>(), 8);

/**
 * Fills a zeroed record. Returns 0, RDB_PAYLOAD_DAMAGED or a refusal. The caller closes the document after a
 * failure.
 */
export function readCbor(document: Document, ptr: usize, length: u32): i32 {
  if (!document.open(min(length, MAX_TEXT_BYTES))) return REFUSED_OUT_OF_MEMORY;
  const reader = changetype<Reader>(READER);
  reader.document = document;
  reader.at = ptr;
  reader.end = ptr + length;
  reader.leastTextBytes = 0;
  const status = reader.readValue(0);
  if (status == 0 && reader.at == reader.end) return Builder.finish(document);
  Builder.abandon();
  return status != 0 ? status : RDB_PAYLOAD_DAMAGED;
}
