// GETBIT and SETBIT. Bit 0 is the most significant bit of the first byte. Bits past the end of the string
// read as 0.
import { EVENT_SETBIT, STATE_STRING_MAX } from "../abi";
import { REFUSED_BIT_OFFSET, REFUSED_BIT_VALUE, REFUSED_OUT_OF_MEMORY, REFUSED_WRONG_TYPE } from "../status";
import { Args } from "../wire/args";
import { DIGITS, createZeros, extendString } from "../keyspace/stringvalue";
import { Entry, isString, stringBytes, stringLength } from "../table/entry";
import { recordHllBytes } from "../hyperloglog/propagate";
import { Events } from "../keyspace/events";
import { lookupRead, lookupWrite } from "../keyspace/expiry";
import { parse, parsedInteger } from "../base/integers";
import { NewAddress } from "../heap/heap";
import { MAX_LINE_BYTES, Reply, replyInteger } from "../wire/reply";

/** Returned by `parseBitOffset` if the argument is not a valid bit offset. */
export const INVALID_OFFSET: i64 = -1;

/**
 * Parses argument `index` as a bit offset. Returns INVALID_OFFSET if it is malformed, negative or beyond the
 * maximum string size.
 * @param unit the multiplier for offsets of the form `#n` (the BITFIELD field width); 0 disallows that form
 */
export function parseBitOffset(index: u32, unit: u32): i64 {
  const ptr = Args.ptr(index);
  const length = Args.length(index);
  const hasHashPrefix = unit != 0 && length != 0 && load<u8>(ptr) == 0x23;
  if (!parse(ptr + usize(hasHashPrefix), length - u32(hasHashPrefix))) return INVALID_OFFSET;
  const bitOffset = hasHashPrefix ? parsedInteger * <i64>unit : parsedInteger;
  return <u64>bitOffset < (<u64>load<u32>(STATE_STRING_MAX)) << 3 ? bitOffset : INVALID_OFFSET;
}

/** GETBIT key offset */
export function getbit(): i32 {
  const bitOffset = parseBitOffset(2, 0);
  if (bitOffset == INVALID_OFFSET) return REFUSED_BIT_OFFSET;
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const entry = lookupRead(Args.slot(), Args.ptr(1), Args.length(1));
  if (entry != 0 && !isString(entry)) return REFUSED_WRONG_TYPE;
  const byte = <u32>(bitOffset >> 3);
  const isInRange = entry != 0 && byte < stringLength(entry);
  replyInteger(
    isInRange ? (load<u8>(stringBytes(entry, DIGITS) + byte) >> (7 - ((<u32>bitOffset) & 7))) & 1 : 0,
  );
  return 0;
}

/** SETBIT key offset value */
export function setbit(): i32 {
  const bitOffset = parseBitOffset(2, 0);
  if (bitOffset == INVALID_OFFSET) return REFUSED_BIT_OFFSET;
  if (!parse(Args.ptr(3), Args.length(3)) || <u64>parsedInteger > 1) return REFUSED_BIT_VALUE;
  const bit = <u32>parsedInteger;
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const found = lookupWrite(Args.slot(), Args.ptr(1), Args.length(1));
  if (found != 0 && !isString(found)) return REFUSED_WRONG_TYPE;
  const recorded = recordHllBytes(found);
  if (recorded < 0) return recorded;
  const byte = <u32>(bitOffset >> 3);
  const hasGrown = found == 0 || byte >= stringLength(found);
  const entry = growToByte(found, byte);
  if (entry == 0) return REFUSED_OUT_OF_MEMORY;
  const at = Entry.value(entry) + byte;
  const shift = 7 - ((<u32>bitOffset) & 7);
  const currentByte = <u32>load<u8>(at);
  const old = (currentByte >> shift) & 1;
  replyInteger(old);
  if (!hasGrown && old == bit) return 0;
  store<u8>(at, (currentByte & ~(1 << shift)) | (bit << shift));
  Events.changed(EVENT_SETBIT, Args.ptr(1), Args.length(1));
  return recorded + 1;
}

/**
 * Zero-extends or creates the string at the request's key, so that the string contains the byte at index
 * `byte`. The most recent key lookup must have been for this key.
 * @param entry the key's entry (the heap block with the key and its value), or 0 if the key does not exist
 * @returns the entry, which may have moved, or 0 if out of memory
 */
export function growToByte(entry: usize, byte: u32): NewAddress {
  const slot = Args.slot();
  if (entry != 0) return extendString(slot, entry, byte + 1);
  return createZeros(slot, Args.ptr(1), Args.length(1), byte + 1);
}
