// The RDB form of a Bloom filter, which is RedisBloom's. Version 4 has these fields:
//
//   items, count, options, expansion
//   for each sub-filter from the oldest: capacity, errorRate, hashes, bitsPerItem, bits, log2Bits, bitmap, items
//
// Versions 2 and 3 lack the expansion, and version 1 also lacks the options.
import { REFUSED_OUT_OF_MEMORY } from "../../status";
import { RDB_PAYLOAD_DAMAGED } from "../../rdb/format";
import { Field } from "../../rdb/module/field";
import { refuse } from "../../wire/refusal";
import { Chain, areKnownOptions } from "./chain";
import { MAX_BITMAP_BYTES, MAX_SUB_FILTERS } from "./limits";
import { SubFilter } from "./subfilter";

export const RDB_VERSION: u32 = 4;
export const OLDEST_RDB_VERSION: u32 = 1;
/** The expansion in the versions that do not store it. */
const OLD_EXPANSION: u32 = 2;

enum ChainField {
  Items,
  Count,
  Options,
  Expansion,
  End,
}

enum SubFilterField {
  Capacity,
  ErrorRate,
  Hashes,
  BitsPerItem,
  Bits,
  Log2Bits,
  Bitmap,
  Items,
  End,
}

/** The loader's cursor: the totals that the value declares. */
@unmanaged
export class Declared {
  items: u64;
  count: u64;
}

export function saveField(chain: Chain): void {
  switch (Field.index) {
    case ChainField.Items:
      return Field.setInteger(chain.items);
    case ChainField.Count:
      return Field.setInteger(chain.count);
    case ChainField.Options:
      return Field.setInteger(chain.options);
    case ChainField.Expansion:
      return Field.setInteger(chain.expansion);
    default: {
      const index = (Field.index - ChainField.End) / SubFilterField.End;
      if (index == chain.count) return Field.setEnd();
      saveSubFilterField(chain.at(index), (Field.index - ChainField.End) % SubFilterField.End);
    }
  }
}

function saveSubFilterField(filter: SubFilter, field: SubFilterField): void {
  if (field == SubFilterField.Capacity) Field.setInteger(filter.capacity);
  else if (field == SubFilterField.ErrorRate) Field.setDouble(filter.errorRate);
  else if (field == SubFilterField.Hashes) Field.setInteger(filter.hashes);
  else if (field == SubFilterField.BitsPerItem) Field.setDouble(filter.bitsPerItem);
  else if (field == SubFilterField.Bits) Field.setInteger(filter.bits);
  else if (field == SubFilterField.Log2Bits) Field.setInteger(filter.log2Bits);
  else if (field == SubFilterField.Bitmap) Field.setText(filter.bitmap, <u32>filter.bytes());
  else Field.setInteger(filter.items);
}

export function loadField(chain: Chain, declared: Declared): i32 {
  const chainFields: u32 =
    Field.version == 1 ? ChainField.Options : Field.version < 4 ? ChainField.Expansion : ChainField.End;
  if (Field.index < chainFields) return statusOf(Field.isInteger() && loadChainField(chain, declared));
  const field = (Field.index - chainFields) % SubFilterField.End;
  if (field == SubFilterField.Capacity) {
    if (chain.count == declared.count) return statusOf(Field.isEnd() && chain.items == declared.items);
    const filter = SubFilter.create();
    if (filter == null) return REFUSED_OUT_OF_MEMORY;
    chain.push(filter);
  }
  return field == SubFilterField.Bitmap ? loadBitmap(chain) : statusOf(loadNumber(chain, field));
}

function loadChainField(chain: Chain, declared: Declared): bool {
  const value = Field.integer;
  switch (Field.index) {
    case ChainField.Items:
      declared.items = value;
      chain.expansion = OLD_EXPANSION;
      return true;
    case ChainField.Count:
      declared.count = value;
      return value - 1 < MAX_SUB_FILTERS;
    case ChainField.Options:
      chain.options = <u32>value;
      return areKnownOptions(value);
    default:
      chain.expansion = <u32>value;
      return value <= u32.MAX_VALUE;
  }
}

function loadNumber(chain: Chain, field: SubFilterField): bool {
  const filter = chain.newest!;
  const isDouble = field == SubFilterField.ErrorRate || field == SubFilterField.BitsPerItem;
  if (isDouble ? !Field.isDouble() : !Field.isInteger()) return false;
  if (field == SubFilterField.Capacity) filter.capacity = Field.integer;
  else if (field == SubFilterField.ErrorRate) filter.errorRate = Field.double;
  else if (field == SubFilterField.Hashes) filter.hashes = Field.integer;
  else if (field == SubFilterField.BitsPerItem) filter.bitsPerItem = Field.double;
  else if (field == SubFilterField.Bits) filter.bits = Field.integer;
  else if (field == SubFilterField.Log2Bits) filter.log2Bits = Field.integer;
  else {
    filter.items = Field.integer;
    chain.items += filter.items;
    return filter.isValid();
  }
  return true;
}

function loadBitmap(chain: Chain): i32 {
  const filter = chain.newest!;
  if (!Field.isText() || !filter.isValid() || Field.textLength != filter.bytes()) return RDB_PAYLOAD_DAMAGED;
  chain.bitmapBytes += filter.bytes();
  if (chain.bitmapBytes > MAX_BITMAP_BYTES) return refuse("a Bloom filter of more than 2 GiB");
  if (!filter.allocateBitmap()) return REFUSED_OUT_OF_MEMORY;
  memory.copy(filter.bitmap, Field.text, Field.textLength);
  return 0;
}

function statusOf(isValid: bool): i32 {
  return isValid ? 0 : RDB_PAYLOAD_DAMAGED;
}
