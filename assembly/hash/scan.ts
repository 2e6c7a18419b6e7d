// HSCAN. Option parsing and hashtable scanning are shared with SSCAN and ZSCAN in keyspace/memberscan.ts.
import { TYPE_HASH } from "../abi";
import { Entry } from "../table/entry";
import { isListpack, readField, readValue, lastReadLength, lastReadPtr, fieldWidth } from "./value";
import { Listpack, skipElements } from "../formats/listpack";
import { Scan, beginScan, endScan, scanTable } from "../keyspace/memberscan";
import { Live } from "./live";

/** HSCAN key cursor [MATCH pattern] [COUNT count] [NOVALUES] */
export function hscan(): i32 {
  const refused = beginScan(TYPE_HASH);
  const hash = Scan.entry();
  if (refused < 0 || hash == 0) return refused;
  if (!isListpack(hash)) return scanTable(Entry.value(hash));
  for (let at = Live.first(hash); !Listpack.isEnd(at); at = skipElements(at, fieldWidth(hash))) {
    readField(hash, at);
    if (!Scan.matches(lastReadPtr, lastReadLength)) continue;
    if (!Scan.append(lastReadPtr, lastReadLength)) return Scan.fail();
    if (!Scan.withValues()) continue;
    readValue(hash, at);
    if (!Scan.append(lastReadPtr, lastReadLength)) return Scan.fail();
  }
  return endScan(0);
}
