// Converts RESP2 replies to JSON. Input and output are byte strings, so integers keep all their digits.
import { Buffer } from "node:buffer";
import { bytesOf, byteText, fromUnicode, toUnicode } from "../../base/byte-text.ts";

/** `btoa` is faster only for short strings. */
const SHORT_BYTES = 256;

/** Each `+=` creates a node of a rope, which is many times as large as a short element. Copying frees the nodes. */
const CHUNK_LENGTH = 16_384;

const base64 = (text: string): string =>
  `"${text.length < SHORT_BYTES ? btoa(text) : Buffer.from(text, "latin1").toString("base64")}"`;

/** Bytes that are not valid UTF-8 become U+FFFD. */
const quoted = (text: string): string =>
  JSON.stringify(/[\x80-\xff]/.test(text) ? fromUnicode(toUnicode(text)) : text);

/** Returns `{"result":…}` or `{"error":…}` for each reply, separated by commas. */
export function repliesToJson(replies: string, isBase64: boolean): string {
  const encode = isBase64 ? base64 : quoted;
  /** The number of missing elements of each open array. A script can nest arrays too deeply for recursion. */
  const open: number[] = [];
  let copied = "";
  let json = "";
  for (let at = 0; at < replies.length;) {
    if (json.length > CHUNK_LENGTH) {
      copied += byteText(bytesOf(json));
      json = "";
    }
    const type = replies[at];
    const end = replies.indexOf("\r\n", at);
    const line = replies.slice(at + 1, end);
    const isWrapped = open.length > 0 || type !== "-";
    if (open.length === 0) json += (at === 0 ? "" : ",") + (isWrapped ? '{"result":' : "");
    at = end + 2;
    if (type === "-") json += `{"error":${quoted(line)}}`;
    else if (type === ":") json += line;
    // Clients decode every string inside an array, so only a whole reply of OK stays as it is.
    else if (type === "+") json += line === "OK" && open.length === 0 ? '"OK"' : encode(line);
    else if (line === "-1") json += "null";
    else if (type === "$") {
      json += encode(replies.slice(at, at + Number(line)));
      at += Number(line) + 2;
    } else if (line === "0") json += "[]";
    else {
      json += "[";
      open.push(Number(line));
      continue;
    }
    for (; open.length > 0 && --open[open.length - 1]! === 0; open.pop()) json += "]";
    if (open.length > 0) json += ",";
    else if (isWrapped) json += "}";
  }
  return copied + json;
}
