// ZSCAN. Option parsing and hashtable scanning are shared with HSCAN and SSCAN in keyspace/memberscan.ts.
import { ENCODING_LISTPACK, TYPE_ZSET } from "../abi";
import { Entry } from "../table/entry";
import { Listpack } from "../formats/listpack";
import { elementLength, elementPtr, readText } from "../formats/listpackelement";
import { Scan, beginScan, endScan, scanTable } from "../keyspace/memberscan";
import { Pack } from "./pack";

/** ZSCAN key cursor [MATCH pattern] [COUNT count] [NOSCORES] */
export function zscan(): i32 {
  const refused = beginScan(TYPE_ZSET);
  if (refused < 0 || Scan.entry() == 0) return refused;
  const value = Entry.value(Scan.entry());
  if (Entry.encoding(Scan.entry()) != ENCODING_LISTPACK) return scanTable(value);
  for (let at = Listpack.first(value); !Listpack.isEnd(at); at = Pack.next(at)) {
    readText(at);
    if (!Scan.matches(elementPtr, elementLength)) continue;
    if (!Scan.append(elementPtr, elementLength)) return Scan.fail();
    if (!Scan.withValues()) continue;
    readText(Pack.scoreOf(at));
    if (!Scan.append(elementPtr, elementLength)) return Scan.fail();
  }
  return endScan(0);
}
