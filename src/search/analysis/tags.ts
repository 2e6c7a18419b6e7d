// Splits the values of a TAG field into tags.
import type { TagField } from "../definition/model.ts";
import type { DocumentQuotas } from "./quotas.ts";
import { lowerCase } from "./terms.ts";

/** Returns the distinct tags. A field without a separator keeps the spaces around its values. */
export function tagsOf(field: TagField, texts: readonly string[], quotas: DocumentQuotas): string[] {
  const { separator, isCaseSensitive, indexesEmpty } = field;
  const spellings = new Set<string>();
  const add = (spelling: string): void => {
    quotas.words.spend(1);
    if ((spelling === "" && !indexesEmpty) || spellings.has(spelling)) return;
    quotas.entries.spend(1);
    spellings.add(spelling);
  };
  for (const text of texts) {
    if (separator === "") add(text);
    else forEachPart(text, separator, (part) => add(trim(part)));
  }
  return isCaseSensitive ? [...spellings] : [...new Set([...spellings].map(lowerCase))];
}

/** Unlike `split`, it builds no array before a limit applies. */
function forEachPart(text: string, separator: string, visit: (part: string) => void): void {
  let start = 0;
  for (let end; (end = text.indexOf(separator, start)) >= 0; start = end + 1) visit(text.slice(start, end));
  visit(text.slice(start));
}

/** `String.trim` would also remove the byte 0xa0, which can end a UTF-8 character. */
function trim(text: string): string {
  let [start, end] = [0, text.length];
  while (start < end && isSpace(text.charCodeAt(start))) start++;
  while (start < end && isSpace(text.charCodeAt(end - 1))) end--;
  return text.slice(start, end);
}

const isSpace = (byte: number): boolean => byte === 32 || (byte >= 9 && byte <= 13);
