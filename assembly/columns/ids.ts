// The items (table/item.ts) of keys and names. The payload is the id of the document or name, in the form of an item:
//
//   | length | key or name | 4 u8 | id u32, big-endian |
//
// The cells of a search field's tree point to this id item. Equal numbers are then ordered by id, which takes constant time
// however long the keys are.
import { Item, Length, createItem } from "../table/item";

export const ID_ITEM_BYTES: u32 = 5;

/** Returns 0 if out of memory. Call `setId` next. */
export function createWithId(text: usize, length: u32): usize {
  return createItem(text, length, ID_ITEM_BYTES);
}

export function setId(item: usize, id: u32): void {
  store<u32>(Length.write(idItemOf(item), sizeof<u32>()), bswap(id));
}

export function idItemOf(item: usize): usize {
  return Item.payload(item);
}

export function readId(idItem: usize): u32 {
  return bswap(load<u32>(idItem, 1));
}

export function idOf(item: usize): u32 {
  return readId(idItemOf(item));
}
