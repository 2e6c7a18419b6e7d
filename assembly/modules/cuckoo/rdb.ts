// The RDB form of a cuckoo filter, which is RedisBloom's. Version 4 has these fields:
//
//   count, buckets, items, deletions, bucketSize, maxIterations, expansion
//   for each sub-filter from the oldest: buckets, slots
import { REFUSED_OUT_OF_MEMORY } from "../../status";
import { RDB_PAYLOAD_DAMAGED } from "../../rdb/format";
import { Field } from "../../rdb/module/field";
import { refuse } from "../../wire/refusal";
import { Filter } from "./filter";
import { MAX_FILTER_BYTES, MAX_SUB_FILTERS } from "./limits";

export const RDB_VERSION: u32 = 4;

enum FilterField {
  Count,
  Buckets,
  Items,
  Deletions,
  BucketSize,
  MaxIterations,
  Expansion,
  End,
}

export function saveField(filter: Filter): void {
  if (Field.index < <u32>FilterField.End) return Field.setInteger(numberOf(filter, Field.index));
  const index = (Field.index - FilterField.End) >> 1;
  if (index == filter.count) Field.setEnd();
  else if (isSlotsField()) Field.setText(filter.subFilter(index), filter.bytesOf(index));
  else Field.setInteger(filter.bucketsOf(index));
}

function isSlotsField(): bool {
  return ((Field.index - FilterField.End) & 1) == 1;
}

function numberOf(filter: Filter, field: FilterField): u64 {
  if (field == FilterField.Count) return filter.count;
  if (field == FilterField.Buckets) return filter.buckets;
  if (field == FilterField.Items) return filter.items;
  if (field == FilterField.Deletions) return filter.deletions;
  if (field == FilterField.BucketSize) return filter.bucketSize;
  return field == FilterField.MaxIterations ? filter.maxIterations : filter.expansion;
}

/** The cursor is the declared number of sub-filters. */
export function loadField(filter: Filter, cursor: usize): i32 {
  if (Field.index < <u32>FilterField.End)
    return Field.isInteger() ? loadNumber(filter, cursor) : RDB_PAYLOAD_DAMAGED;
  const index = filter.count;
  if (index == load<u64>(cursor)) return Field.isEnd() ? 0 : RDB_PAYLOAD_DAMAGED;
  if (!isSlotsField())
    return Field.isInteger() && Field.integer == filter.bucketsOf(index) ? 0 : RDB_PAYLOAD_DAMAGED;
  if (!Field.isText() || Field.textLength != filter.bytesOf(index)) return RDB_PAYLOAD_DAMAGED;
  if (!filter.push()) return REFUSED_OUT_OF_MEMORY;
  memory.copy(filter.subFilter(index), Field.text, Field.textLength);
  return 0;
}

function loadNumber(filter: Filter, cursor: usize): i32 {
  const field = <FilterField>Field.index;
  const value = Field.integer;
  if (field == FilterField.Buckets) filter.buckets = value;
  else if (field == FilterField.Items) filter.items = value;
  else if (field == FilterField.Deletions) filter.deletions = value;
  else if (value > u16.MAX_VALUE) return RDB_PAYLOAD_DAMAGED;
  else if (field == FilterField.Count) store<u64>(cursor, value);
  else if (field == FilterField.BucketSize) filter.bucketSize = <u32>value;
  else if (field == FilterField.MaxIterations) filter.maxIterations = <u32>value;
  else filter.expansion = <u32>value;
  return field == FilterField.Expansion ? checkShape(filter, load<u32>(cursor)) : 0;
}

function checkShape(filter: Filter, count: u32): i32 {
  if (!filter.isValid(count)) return RDB_PAYLOAD_DAMAGED;
  if (count > MAX_SUB_FILTERS) return refuse("a cuckoo filter of more than 4096 sub-filters");
  return filter.bytesFor(count) > <f64>MAX_FILTER_BYTES ? refuse("a cuckoo filter of more than 2 GiB") : 0;
}
