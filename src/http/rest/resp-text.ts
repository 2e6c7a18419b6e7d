// RESP in byte strings, the form in which the HTTP API handles commands and replies.
import { bytesOf, byteText } from "../../resp/byte-text.ts";
import { ReplyReader, type ReplyValue } from "../../resp/reply-reader.ts";
import type { Words } from "./json-request.ts";

export const bulkText = (word: string): string => `$${word.length}\r\n${word}\r\n`;

/** Encodes a request, or an array reply. */
export function arrayText(words: Words): string {
  let text = `*${words.length}\r\n`;
  for (const word of words) text += bulkText(word);
  return text;
}

/** Parses complete replies. Their strings are byte strings. */
export function parseReplies(replies: string): readonly ReplyValue[] {
  const reader = new ReplyReader();
  reader.feed(bytesOf(replies));
  const values: ReplyValue[] = [];
  for (let value = reader.next(byteText); value !== undefined; value = reader.next(byteText))
    values.push(value);
  return values;
}
