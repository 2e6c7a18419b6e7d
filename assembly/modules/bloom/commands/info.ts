// BF.CARD, BF.INFO and BF.DEBUG.
import { STATE_PROTOCOL } from "../../../abi";
import { REFUSED_ARITY, REFUSED_OUT_OF_MEMORY, REFUSED_WRONG_TYPE } from "../../../status";
import { renderRounded } from "../../../base/doubletext";
import { render } from "../../../base/integers";
import { recordOf } from "../../../kinds/extended";
import { Args, isWord } from "../../../wire/args";
import { refuse } from "../../../wire/refusal";
import {
  MAX_LINE_BYTES,
  Reply,
  replyArray,
  replyBulk,
  replyInteger,
  replyMap,
  replyNull,
  replySimple,
  writeAscii,
} from "../../../wire/reply";
import { findForRead } from "../../request";
import { Chain, NON_SCALING, WIDE_HASHES } from "../chain";
import { SubFilter } from "../subfilter";
import { isFilter, refuseKey } from "./key";

/** BF.INFO reports RedisBloom's size, which adds these overheads to the bitmaps. MEMORY USAGE has the real size. */
const REPORTED_CHAIN_BYTES: u64 = 32;
const REPORTED_SUB_FILTER_BYTES: u64 = 64;

const MAX_DESCRIPTION_BYTES: u32 = 160;
const DESCRIPTION: usize = memory.data(MAX_DESCRIPTION_BYTES);

enum Property {
  Capacity,
  Size,
  Filters,
  Items,
  Expansion,
  End,
}

/** BF.CARD key */
export function bfCard(): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const entry = findForRead();
  if (entry != 0 && !isFilter(entry)) return REFUSED_WRONG_TYPE;
  replyInteger(entry == 0 ? 0 : recordOf<Chain>(entry).items);
  return 0;
}

/** BF.INFO key [CAPACITY | SIZE | FILTERS | ITEMS | EXPANSION] */
export function bfInfo(): i32 {
  if (Args.count() > 3) return REFUSED_ARITY;
  if (!Reply.reserve((1 + 2 * Property.End) * MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const entry = findForRead();
  if (!isFilter(entry)) return refuseKey(entry);
  const chain = recordOf<Chain>(entry);
  if (Args.count() == 2) {
    replyMap(Property.End);
    for (let property = 0; property < Property.End; property++) replyProperty(chain, property, true);
    return 0;
  }
  const property = propertyAt(2);
  if (property == Property.End) return refuse("Invalid information value");
  const isMap = load<u32>(STATE_PROTOCOL) == 3;
  if (isMap) replyMap(1);
  else replyArray(1);
  replyProperty(chain, property, isMap);
  return 0;
}

function propertyAt(index: u32): Property {
  if (isWord(index, "CAPACITY")) return Property.Capacity;
  if (isWord(index, "SIZE")) return Property.Size;
  if (isWord(index, "FILTERS")) return Property.Filters;
  if (isWord(index, "ITEMS")) return Property.Items;
  return isWord(index, "EXPANSION") ? Property.Expansion : Property.End;
}

function replyProperty(chain: Chain, property: Property, hasLabel: bool): void {
  if (hasLabel) replySimple(labelOf(property));
  if (property == Property.Capacity) replyInteger(capacityOf(chain));
  else if (property == Property.Size)
    replyInteger(REPORTED_CHAIN_BYTES + REPORTED_SUB_FILTER_BYTES * chain.count + chain.bitmapBytes);
  else if (property == Property.Filters) replyInteger(chain.count);
  else if (property == Property.Items) replyInteger(chain.items);
  else if (chain.hasOption(NON_SCALING)) replyNull();
  else replyInteger(chain.expansion);
}

function labelOf(property: Property): string {
  if (property == Property.Capacity) return "Capacity";
  if (property == Property.Size) return "Size";
  if (property == Property.Filters) return "Number of filters";
  return property == Property.Items ? "Number of items inserted" : "Expansion rate";
}

function capacityOf(chain: Chain): u64 {
  let capacity: u64 = 0;
  for (let filter = chain.newest; filter != null; filter = filter!.next) capacity += filter.capacity;
  return capacity;
}

/** BF.DEBUG key */
export function bfDebug(): i32 {
  if (Args.count() != 2) return REFUSED_ARITY;
  const entry = findForRead();
  if (!isFilter(entry)) return refuseKey(entry);
  const chain = recordOf<Chain>(entry);
  if (!Reply.reserve((1 + chain.count) * (MAX_DESCRIPTION_BYTES + MAX_LINE_BYTES)))
    return REFUSED_OUT_OF_MEMORY;
  replyArray(1 + chain.count);
  replyDescription(writeNumber(DESCRIPTION, "size:", chain.items));
  for (let i: u32 = 0; i < chain.count; i++) describe(chain.at(i), chain.hasOption(WIDE_HASHES) ? 64 : 32);
  return 0;
}

function describe(filter: SubFilter, hashBits: u32): void {
  let at = writeNumber(DESCRIPTION, "bytes:", filter.bytes());
  at = writeNumber(at, " bits:", filter.bits);
  at = writeNumber(at, " hashes:", filter.hashes);
  at = writeNumber(at, " hashwidth:", hashBits);
  at = writeNumber(at, " capacity:", filter.capacity);
  at = writeNumber(at, " size:", filter.items);
  at = writeAscii(at, " ratio:");
  replyDescription(at + renderRounded(filter.errorRate, at, 6));
}

/** Returns the end of the text. */
function writeNumber(at: usize, label: string, value: u64): usize {
  const end = writeAscii(at, label);
  return end + render(value, end);
}

function replyDescription(end: usize): void {
  replyBulk(DESCRIPTION, <u32>(end - DESCRIPTION));
}
