// The first chunk of CF.SCANDUMP and CF.LOADCHUNK, which describes a filter without its slots. It is little-endian:
//
//   | items u64 | buckets u64 | deletions u64 | count u64 | bucketSize u16 | maxIterations u16 | expansion u16 |
import { refuse } from "../../wire/refusal";
import { Filter } from "./filter";

export const HEADER_BYTES: u32 = 38;
const HEADER: usize = memory.data(HEADER_BYTES);

/** Returns the address of the filter's header, which is valid until the next call. */
export function encodeHeader(filter: Filter): usize {
  store<u64>(HEADER, filter.items);
  store<u64>(HEADER, filter.buckets, 8);
  store<u64>(HEADER, filter.deletions, 16);
  store<u64>(HEADER, filter.count, 24);
  store<u16>(HEADER, filter.bucketSize, 32);
  store<u16>(HEADER, filter.maxIterations, 34);
  store<u16>(HEADER, filter.expansion, 36);
  return HEADER;
}

/**
 * Builds a zeroed filter from an untrusted header, with empty slots. Returns a status; after a failure, the caller
 * releases the filter.
 */
export function decodeHeader(filter: Filter, header: usize, length: u32): i32 {
  if (length != HEADER_BYTES) return refuse("Invalid header");
  filter.items = load<u64>(header);
  filter.buckets = load<u64>(header, 8);
  filter.deletions = load<u64>(header, 16);
  const count = load<u64>(header, 24);
  filter.bucketSize = load<u16>(header, 32);
  filter.maxIterations = load<u16>(header, 34);
  filter.expansion = load<u16>(header, 36);
  if (!filter.isValid(count) || count > u16.MAX_VALUE) return refuse("Couldn't create filter!");
  return filter.growTo(<u32>count);
}
