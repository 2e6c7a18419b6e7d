// Finds the series of the selected database whose labels pass a list of matchers. The host encodes each matcher:
//
//   | bytes u32 | is negated u32 | value count u32 | the offset of each value u32 … | label | values … |
//
// The label and the values are each a `Text`, and the values ascend. A matcher passes if the series has the label with
// one of the values. With a count of ANY_VALUE, it passes if the series has the label.
import { SERIES_ANY_VALUE, STATE_RESULT_LENGTH } from "../../abi";
import { compare } from "../../base/bytes";
import { slotOf } from "../../base/crc16";
import { allocBuffer } from "../../heap/buffers";
import { lookupPeek } from "../../keyspace/expiry";
import { Directory, Head, Text, signatureOf } from "./head";
import { Series } from "./series";

/** The values of one matcher whose signatures are tested. A longer list costs more than it saves. */
const MAX_SIGNATURES: u32 = 16;
const SIGNATURES: usize = memory.data(MAX_SIGNATURES << 4, 16);

@unmanaged
class Matcher {
  bytes: u32;
  isNegated: u32;
  valueCount: i32;

  @inline label(): Text {
    return changetype<Text>(changetype<usize>(this) + offsetof<Matcher>() + (max(this.valueCount, 0) << 2));
  }

  @inline value(index: i32): Text {
    const start = changetype<usize>(this);
    return changetype<Text>(start + load<u32>(start + offsetof<Matcher>() + (index << 2)));
  }

  passes(head: Head): bool {
    for (let label = head.firstLabel(); label != null; label = head.nextLabel(label!))
      if (label.equals(this.label()) && this.hasValue(label.next())) return this.isNegated == 0;
    return this.isNegated != 0;
  }

  private hasValue(value: Text): bool {
    for (let low = 0, high = this.valueCount; low < high;) {
      const middle = (low + high) >> 1;
      const order = compare(this.value(middle).ptr(), this.value(middle).length, value.ptr(), value.length);
      if (order == 0) return true;
      if (order < 0) low = middle + 1;
      else high = middle;
    }
    return this.valueCount == SERIES_ANY_VALUE;
  }
}

/**
 * Returns a buffer with the entries (u32) of the matching series, or 0 if out of memory. Their number is in
 * STATE_RESULT_LENGTH. The host frees the buffer.
 * @param slots a bitmap of the slots whose keys count, or 0 for all slots
 */
export function seriesMatch(matchers: usize, bytes: u32, slots: usize): usize {
  const entries = allocBuffer((Directory.count + 1) << 2);
  if (entries == 0) return 0;
  const end = matchers + bytes;
  const signatureCount = prepareSignatures(matchers, end);
  let count: u32 = 0;
  for (let index: u32 = 0; index < Directory.count; index++) {
    if (!hasAnySignature(Directory.signature(index), signatureCount)) continue;
    const head = Directory.head(index);
    const entry = passesAll(head, matchers, end) ? entryOf(head, slots) : 0;
    if (entry != 0) store<usize>(entries + (count++ << 2), entry);
  }
  store<u32>(STATE_RESULT_LENGTH, count);
  return entries;
}

/**
 * Stores signatures of which every match has one, and returns their number. They combine all matchers of a single
 * value with the values of one short list.
 */
function prepareSignatures(matchers: usize, end: usize): u32 {
  let common = i64x2.splat(0);
  let list: Matcher | null = null;
  for (let at = matchers; at < end; at += changetype<Matcher>(at).bytes) {
    const matcher = changetype<Matcher>(at);
    if (matcher.isNegated != 0 || <u32>matcher.valueCount > MAX_SIGNATURES) continue;
    if (matcher.valueCount == 1) common = v128.or(common, signatureOf(matcher.label(), matcher.value(0)));
    else list = matcher;
  }
  v128.store(SIGNATURES, common);
  if (list == null) return 1;
  for (let i = 0; i < list.valueCount; i++)
    v128.store(SIGNATURES + (i << 4), v128.or(common, signatureOf(list.label(), list.value(i))));
  return list.valueCount;
}

function hasAnySignature(signature: v128, count: u32): bool {
  for (let i: u32 = 0; i < count; i++)
    if (!v128.any_true(v128.andnot(v128.load(SIGNATURES + (i << 4)), signature))) return true;
  return false;
}

function passesAll(head: Head, matchers: usize, end: usize): bool {
  for (let at = matchers; at < end; at += changetype<Matcher>(at).bytes)
    if (!changetype<Matcher>(at).passes(head)) return false;
  return true;
}

/** Returns 0 for the head of a series that is in another database or slot, has expired, or is being freed. */
function entryOf(head: Head, slots: usize): usize {
  const key = head.key();
  const slot = slotOf(key.ptr(), key.length);
  if (slots != 0 && ((load<u8>(slots + (slot >> 3)) >> ((<u8>slot) & 7)) & 1) == 0) return 0;
  const entry = lookupPeek(slot, key.ptr(), key.length);
  const series = Series.of(entry);
  return series != null && series.head == head ? entry : 0;
}
