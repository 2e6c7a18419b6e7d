// One suggestion: an item (table/item.ts), and the item's cell in the dictionary's tree.
//
//   item      | key length | key | payload u32 | offset of the text in the key u16 |
//   key       | folded text | NUL | text | NUL |      the second half is left out if it equals the first
//   payload   | length u32 | bytes | NUL |            its own heap block; 0 if there is none
//   cell      | weight f32 | letters u32 |            in place of the cell's score
//
// The NULs are those of the RDB form. A lookup ranks suggestions by their cells, and reads few items.
import { equal } from "../../base/bytes";
import { alloc, free } from "../../heap/heap";
import { Item, createItem } from "../../table/item";
import { MAX_FOLDED_GROWTH, fold, foldedLetters, lengthBeforeNul } from "./text";

/** RediSearch ignores a text beyond either limit. */
const MAX_TEXT_BYTES: u32 = 512;
const MAX_TEXT_LETTERS: u32 = 255;
const TEXT_OFFSET: u32 = 4;
const PAYLOAD_HEAD: u32 = 4;

export abstract class Cell {
  /** A weight that is not a number, such as the sum of both infinities, becomes 0. So does -0. */
  @inline static of(weight: f32, letters: u32): f64 {
    const bits: u32 = isNaN(weight) || weight == 0 ? 0 : reinterpret<u32>(weight);
    return reinterpret<f64>(((<u64>letters) << 32) | bits);
  }
  @inline static weight(cell: f64): f32 {
    return reinterpret<f32>(<u32>reinterpret<u64>(cell));
  }
  @inline static letters(cell: f64): u32 {
    return <u32>(reinterpret<u64>(cell) >> 32);
  }
}

/** The key of the suggestion that is being added or deleted. */
export abstract class Key {
  static readonly start: usize = memory.data((MAX_FOLDED_GROWTH + 1) * MAX_TEXT_BYTES + 2);
  static length: u32 = 0;
  static letters: u32 = 0;
  static textOffset: u32 = 0;

  /** Returns false if the text is empty or too long. */
  static set(text: usize, bytes: u32): bool {
    if (bytes > MAX_TEXT_BYTES) return false;
    const length = lengthBeforeNul(text, bytes);
    const folded = fold(text, length, Key.start);
    store<u8>(Key.start + folded, 0);
    Key.letters = foldedLetters;
    Key.textOffset = folded == length && equal(Key.start, text, length) ? 0 : folded + 1;
    memory.copy(Key.start + Key.textOffset, text, length);
    Key.length = Key.textOffset + length + 1;
    store<u8>(Key.start + Key.length - 1, 0);
    return length != 0 && Key.letters <= MAX_TEXT_LETTERS;
  }
}

export abstract class Suggestion {
  /** Returns an item with the current `Key` and no payload, or 0 if out of memory. */
  static create(): usize {
    const item = createItem(Key.start, Key.length, TEXT_OFFSET + sizeof<u16>());
    if (item == 0) return 0;
    store<usize>(Item.payload(item), 0);
    store<u16>(Item.payload(item), Key.textOffset, TEXT_OFFSET);
    return item;
  }
  static free(item: usize): void {
    Suggestion.setPayload(item, 0);
    free(item);
  }
  static text(item: usize): usize {
    return Item.key(item) + load<u16>(Item.payload(item), TEXT_OFFSET);
  }
  static textLength(item: usize): u32 {
    return <u32>(Item.payload(item) - Suggestion.text(item)) - 1;
  }
  static payload(item: usize): usize {
    return load<usize>(Item.payload(item));
  }
  /** Takes ownership of a payload, which may be 0, and frees the previous one. */
  static setPayload(item: usize, payload: usize): void {
    if (Suggestion.payload(item) != 0) free(Suggestion.payload(item));
    store<usize>(Item.payload(item), payload);
  }
}

export abstract class Payload {
  /** Returns 0 if out of memory. */
  static create(bytes: usize, length: u32): usize {
    const payload = alloc(PAYLOAD_HEAD + length + 1);
    if (payload == 0) return 0;
    store<u32>(payload, length);
    memory.copy(payload + PAYLOAD_HEAD, bytes, length);
    store<u8>(payload + PAYLOAD_HEAD + length, 0);
    return payload;
  }
  @inline static bytes(payload: usize): usize {
    return payload + PAYLOAD_HEAD;
  }
  static length(payload: usize): u32 {
    return payload == 0 ? 0 : load<u32>(payload);
  }
}
