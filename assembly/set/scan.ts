// SSCAN. Option parsing and hashtable scanning are shared with HSCAN and ZSCAN in keyspace/memberscan.ts.
import { ENCODING_RECORD, TYPE_SET } from "../abi";
import { Entry } from "../table/entry";
import { Scan, beginScan, endScan, scanTable } from "../keyspace/memberscan";
import { copySet } from "./add";
import { Member } from "./member";
import { SetValue } from "./value";
import { SetWalk } from "./walk";
import { freeEntry } from "../kinds/kind";

/** SSCAN key cursor [MATCH pattern] [COUNT count] */
export function sscan(): i32 {
  const refused = beginScan(TYPE_SET);
  const set = Scan.entry();
  if (refused < 0 || set == 0) return refused;
  if (SetValue.isTable(set)) return scanTable(Entry.value(set));
  const isPaged = SetValue.emulatesTable(set) && !Scan.coversAll(SetValue.count(set));
  return isPaged ? scanAsTable(set) : scanWhole(set);
}

/**
 * Scans a temporary hashtable with the members of a listpack. The cursor depends only on hash codes, so it
 * stays valid when the set changes or is converted.
 */
function scanAsTable(set: usize): i32 {
  const table = copySet(set, ENCODING_RECORD);
  if (table == 0) return scanWhole(set);
  const outcome = scanTable(Entry.value(table));
  freeEntry(table);
  return outcome;
}

function scanWhole(set: usize): i32 {
  for (let position = SetWalk.first(set); position != 0; position = SetWalk.next(set, position)) {
    if (!Scan.matches(Member.ptr(), Member.length())) continue;
    if (!Scan.append(Member.ptr(), Member.length())) return Scan.fail();
  }
  return endScan(0);
}
