// Converts between slots and hash tags.
import { byteText, bytesOf } from "../../base/byte-text.ts";
import type { Keys } from "../../engine/keys.ts";

const ALPHABET = "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ".split("");

/** Slots of each character followed by zero, one and two NUL bytes. */
let characterSlots: readonly (readonly number[])[] | undefined;

/**
 * Returns the first of the shortest alphanumeric tags that hash to a slot. Three characters reach every slot.
 * CRC16 is linear, so a tag's slot is the XOR of the slots of its characters at their positions.
 */
export function tagOfSlot(keys: Keys, slot: number): string {
  characterSlots ??= ["", "\0", "\0\0"].map((zeros) =>
    ALPHABET.map((each) => keys.slotOf(bytesOf(each + zeros))),
  );
  return findTag(slot, 1) ?? findTag(slot, 2) ?? findTag(slot, 3)!;
}

function findTag(slot: number, length: number): string | undefined {
  const slots = characterSlots![length - 1]!;
  if (length === 1) return ALPHABET[slots.indexOf(slot)];
  for (let i = 0; i < slots.length; i++) {
    const rest = findTag(slot ^ slots[i]!, length - 1);
    if (rest !== undefined) return ALPHABET[i] + rest;
  }
  return undefined;
}

/** Returns the slot of all keys that match a glob pattern, or undefined if they may be in several slots. */
export function slotOfPattern(keys: Keys, pattern: Uint8Array): number | undefined {
  const text = byteText(pattern);
  const wildcardAt = text.search(/[*?[\\]/);
  const isFixed = wildcardAt < 0 || /^[^{]*\{[^}]+\}/.test(text.slice(0, wildcardAt));
  return isFixed ? keys.slotOf(pattern) : undefined;
}
