// Lists the tags of a field that at least one permitted document has.
import { SEARCH_RANGE_BYTES } from "../../abi";
import { equal } from "../../base/bytes";
import { idOf } from "../../columns/ids";
import { Scratch } from "../../heap/scratch";
import { Item } from "../../table/item";
import { Cursor } from "../store/cursor";
import { SearchIndex } from "../store/index";
import { Pattern } from "./filter";
import { countPermitted } from "./permissions";
import { Request, Run } from "./run";

/**
 * Appends the address of each tag's item to `list`, in byte order. The request's filter has one pattern, which selects
 * the field's range of the dictionary. Returns 0, or the SEARCH_ constant for which the request failed.
 */
export function listTags(run: Run, index: SearchIndex, request: Request, list: Scratch): i32 {
  run.begin(index, request);
  const range = changetype<Pattern>(request.filter().body()).text();
  const dictionary = index.dictionary();
  const rank = dictionary.rankOf(range, SEARCH_RANGE_BYTES);
  if (rank == dictionary.count) return 0;
  for (let at = Cursor.at(dictionary.tree(), rank); at != 0 && run.spend(1); at = Cursor.next(at)) {
    const item = Cursor.item(at);
    if (!equal(Item.key(item), range, SEARCH_RANGE_BYTES)) break;
    if (countPermitted(run, idOf(item), 1) == 0) continue;
    const address = run.extend(list, sizeof<usize>());
    if (address != 0) store<usize>(address, item);
  }
  return run.failure;
}
