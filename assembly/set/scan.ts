// SSCAN. Option parsing and hashtable scanning are shared with HSCAN and ZSCAN in keyspace/memberscan.ts.
import { TYPE_SET } from "../abi";
import { Entry } from "../table/entry";
import { Scan, beginScan, endScan, scanTable } from "../keyspace/memberscan";
import { Member } from "./member";
import { SetValue } from "./value";
import { SetWalk } from "./walk";

/** SSCAN key cursor [MATCH pattern] [COUNT count] */
export function sscan(): i32 {
  const refused = beginScan(TYPE_SET);
  const set = Scan.entry();
  if (refused < 0 || set == 0) return refused;
  if (SetValue.isTable(set)) return scanTable(Entry.value(set));
  for (let position = SetWalk.first(set); position != 0; position = SetWalk.next(set, position)) {
    if (!Scan.matches(Member.ptr(), Member.length())) continue;
    if (!Scan.append(Member.ptr(), Member.length())) return Scan.fail();
  }
  return endScan(0);
}
