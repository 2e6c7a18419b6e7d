// Converts keys, labels and matchers to and from the engine's texts (assembly/modules/series/head.ts). The encoded
// forms are byte strings too.
import { SERIES_ANY_VALUE } from "../../../assembly/abi.ts";
import type { Label, Matcher } from "./model.ts";

const u32 = (value: number): string =>
  String.fromCharCode(value & 255, (value >> 8) & 255, (value >> 16) & 255, value >>> 24);

export const encodeText = (text: string): string => u32(text.length) + text;

export const encodeLabels = (labels: readonly Label[]): string => labels.flat().map(encodeText).join("");

/** Returns the end of the text that starts at `at`. */
export function endOfText(texts: string, at: number): number {
  let length = 0;
  for (let i = 3; i >= 0; i--) length = length * 256 + (texts.charCodeAt(at + i) || 0);
  return at + 4 + length;
}

export function decodeLabels(texts: string): Label[] {
  const labels: Label[] = [];
  for (let at = 0; at < texts.length;) {
    const valueAt = endOfText(texts, at);
    const end = endOfText(texts, valueAt);
    labels.push([texts.slice(at + 4, valueAt), texts.slice(valueAt + 4, end)]);
    at = end;
  }
  return labels;
}

/** See assembly/modules/series/filter.ts. */
export function encodeMatcher({ label, values, isNegated }: Matcher): string {
  const texts = (values ?? []).toSorted().map(encodeText);
  let bytes = 12 + 4 * texts.length + 4 + label.length;
  const offsets = texts.map(({ length }) => (bytes += length) - length);
  const fields = [bytes, Number(isNegated), values?.length ?? SERIES_ANY_VALUE, ...offsets];
  return fields.map(u32).join("") + encodeText(label) + texts.join("");
}
