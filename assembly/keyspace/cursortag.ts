// Each process has its own hash order, but a client of the proxy keeps its connection when a key moves. For such a
// client, a cursor of HSCAN, SSCAN or ZSCAN identifies its hash order, and a foreign cursor restarts the scan.
//
//   cursor: | scan group | tag (16 bits) |
import { STATE_DB, STATE_PINS_DATABASES, STATE_TAGS_CURSORS } from "../abi";
import { hashOf } from "../base/siphash";

const TAG_BITS: u64 = 16;

function isTagged(): bool {
  if (load<u32>(STATE_TAGS_CURSORS) != 0) return true;
  return load<u32>(STATE_PINS_DATABASES) != 0 && load<u32>(STATE_DB) != 0;
}

/** The hash of the empty string depends only on the seed. */
function ownTag(): u16 {
  return <u16>hashOf(0, 0);
}

export function cursorOfGroup(group: u32): u64 {
  return group != 0 && isTagged() ? ((<u64>group) << TAG_BITS) | ownTag() : group;
}

export function groupOfCursor(cursor: u64): u32 {
  if (!isTagged()) return <u32>cursor;
  return <u16>cursor == ownTag() ? <u32>(cursor >> TAG_BITS) : 0;
}
