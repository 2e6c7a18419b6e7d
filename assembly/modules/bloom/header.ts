// The first chunk of BF.SCANDUMP and BF.LOADCHUNK, which describes a filter without its bitmaps. It is
// little-endian and has no padding:
//
//   | items u64 | count u32 | options u32 | expansion u32 |
//
// Then, for each sub-filter from the oldest:
//
//   | bytes u64 | bits u64 | items u64 | errorRate f64 | bitsPerItem f64 | hashes u32 | capacity u64 | log2Bits u8 |
import { REFUSED_OUT_OF_MEMORY } from "../../status";
import { refuse } from "../../wire/refusal";
import { Chain, areKnownOptions } from "./chain";
import { allocateBitmaps } from "./growth";
import { MAX_SUB_FILTERS } from "./limits";
import { SubFilter } from "./subfilter";

const CHAIN_BYTES: u32 = 20;
const SUB_FILTER_BYTES: u32 = 53;
const HEADER: usize = memory.data(CHAIN_BYTES + SUB_FILTER_BYTES * MAX_SUB_FILTERS);

export const BAD_DATA = "ERR received bad data";

export function headerBytes(chain: Chain): u32 {
  return CHAIN_BYTES + SUB_FILTER_BYTES * chain.count;
}

/** Returns the address of the chain's header, which is valid until the next call. */
export function encodeHeader(chain: Chain): usize {
  store<u64>(HEADER, chain.items);
  store<u32>(HEADER, chain.count, 8);
  store<u32>(HEADER, chain.options, 12);
  store<u32>(HEADER, chain.expansion, 16);
  let at = HEADER + headerBytes(chain);
  for (let filter = chain.newest; filter != null; filter = filter!.next) {
    at -= SUB_FILTER_BYTES;
    store<u64>(at, filter.bytes());
    store<u64>(at, filter.bits, 8);
    store<u64>(at, filter.items, 16);
    store<f64>(at, filter.errorRate, 24);
    store<f64>(at, filter.bitsPerItem, 32);
    store<u32>(at, <u32>filter.hashes, 40);
    store<u64>(at, filter.capacity, 44);
    store<u8>(at, <u8>filter.log2Bits, 52);
  }
  return HEADER;
}

/**
 * Builds a zeroed chain from an untrusted header, with empty bitmaps. Returns a status; after a failure, the
 * caller releases the chain.
 */
export function decodeHeader(chain: Chain, header: usize, length: u32): i32 {
  if (length < CHAIN_BYTES) return refuse(BAD_DATA);
  const count = load<u32>(header, 8);
  chain.options = load<u32>(header, 12);
  chain.expansion = load<u32>(header, 16);
  if (count - 1 >= MAX_SUB_FILTERS || length != CHAIN_BYTES + SUB_FILTER_BYTES * count)
    return refuse(BAD_DATA);
  for (let at = header + CHAIN_BYTES; chain.count < count; at += SUB_FILTER_BYTES) {
    const filter = SubFilter.create();
    if (filter == null) return REFUSED_OUT_OF_MEMORY;
    filter.bits = load<u64>(at, 8);
    filter.items = load<u64>(at, 16);
    filter.errorRate = load<f64>(at, 24);
    filter.bitsPerItem = load<f64>(at, 32);
    filter.hashes = load<u32>(at, 40);
    filter.capacity = load<u64>(at, 44);
    filter.log2Bits = load<u8>(at, 52);
    chain.push(filter);
    if (!filter.isValid() || filter.bytes() != load<u64>(at)) return refuse(BAD_DATA);
  }
  if (chain.items != load<u64>(header) || !areKnownOptions(chain.options)) return refuse(BAD_DATA);
  return allocateBitmaps(chain.newest, 0);
}
