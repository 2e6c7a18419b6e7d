// RESP in byte strings, the form in which the HTTP API handles commands and replies.
import { bytesOf, byteText } from "../../base/byte-text.ts";
import { ReplyReader, type ReplyValue } from "../../resp/reply-reader.ts";
import type { Words } from "./json-request.ts";

export const bulkText = (word: string): string => `$${word.length}\r\n${word}\r\n`;

/** Encodes a request, or an array reply. */
export function arrayText(words: Words): string {
  let text = `*${words.length}\r\n`;
  for (const word of words) text += bulkText(word);
  return text;
}

function readAll<T>(replies: string, read: (reader: ReplyReader) => T | undefined): readonly T[] {
  const reader = new ReplyReader();
  reader.feed(bytesOf(replies));
  const values: T[] = [];
  for (let value = read(reader); value !== undefined; value = read(reader)) values.push(value);
  return values;
}

/** Parses complete replies. Their strings are byte strings. */
export const parseReplies = (replies: string): readonly ReplyValue[] =>
  readAll(replies, (reader) => reader.next(byteText));

export const splitReplies = (replies: string): readonly string[] =>
  readAll(replies, (reader) => reader.nextEncoded()).map((reply) => byteText(reply));
