// Splits the values of a TAG field into tags.
import type { TagField } from "../definition/model.ts";
import { lowerCase } from "./terms.ts";

/** Returns the distinct tags. A field without a separator keeps the spaces around its values. */
export function tagsOf(field: TagField, texts: readonly string[]): string[] {
  const tags = new Set<string>();
  const add = (tag: string): void => {
    if (tag !== "") tags.add(field.isCaseSensitive ? tag : lowerCase(tag));
  };
  for (const text of texts) {
    if (field.separator === "") add(text);
    else for (const part of text.split(field.separator)) add(trim(part));
  }
  return [...tags];
}

/** `String.trim` would also remove the byte 0xa0, which can end a UTF-8 character. */
function trim(text: string): string {
  let [start, end] = [0, text.length];
  while (start < end && isSpace(text.charCodeAt(start))) start++;
  while (start < end && isSpace(text.charCodeAt(end - 1))) end--;
  return text.slice(start, end);
}

const isSpace = (byte: number): boolean => byte === 32 || (byte >= 9 && byte <= 13);
