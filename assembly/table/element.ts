// Key access for the two element types of a hash table: keyspace entries (entry.ts) and collection items
// (item.ts). One table implementation serves both. Callers pass ENTRIES or ITEMS as a constant, so the branch
// disappears when inlined.
import { Entry } from "./entry";
import { hashOf } from "../base/siphash";
import { Item } from "./item";

export const ENTRIES: bool = false;
export const ITEMS: bool = true;

export abstract class Element {
  @inline static hasKey(element: usize, key: usize, length: u32, isItem: bool): bool {
    return isItem ? Item.hasKey(element, key, length) : Entry.hasKey(element, key, length);
  }
  @inline static hash(element: usize, isItem: bool): u64 {
    if (isItem) return hashOf(Item.key(element), Item.keyLength(element));
    return hashOf(Entry.key(element), Entry.keyLength(element));
  }
}
