// Formats an encoded RESP2 reply as redis-cli does. Unlike `ReplyReader`, this accepts the start of a reply, and
// keeps all digits of a 64-bit integer.
import { isUnicode, toUnicode } from "../../base/byte-text.ts";
import { escapeBytes } from "../../base/key-text.ts";
import { printableLine } from "../../base/printable.ts";
import { quote } from "../../base/words.ts";
import { formatJson } from "../keys/json-text.ts";

/** Indentation makes the text of a deeply nested reply much longer than the reply. */
const MAX_DEPTH = 32;
const MAX_GROWTH = 8;
const MIN_ALLOWED_CHARS = 65_536;

/**
 * @param reply a byte string, which may end anywhere
 * @param isReport true to show a string as it is, like redis-cli does for INFO
 */
export function formatReply(reply: string, isReport = false): { text: string; isCut: boolean } {
  const maxChars = Math.max(MIN_ALLOWED_CHARS, reply.length * MAX_GROWTH);
  let text = "";
  let at = 0;

  /** Appends the next value. Returns false if the value is incomplete. */
  function append(indent: string, depth: number): boolean {
    const end = reply.indexOf("\r\n", at);
    if (end < 0 || depth > MAX_DEPTH || text.length > maxChars) return false;
    const [type, line] = [reply[at]!, reply.slice(at + 1, end)];
    const length = Number(line);
    at = end + 2;
    if (type !== "$" && type !== "*") text += (LABELS[type] ?? "") + escapeBytes(line);
    else if (length < 0) text += "(nil)";
    else return type === "$" ? appendString(length, indent, depth) : appendArray(length, indent, depth);
    return true;
  }

  function appendString(length: number, indent: string, depth: number): boolean {
    const bytes = reply.slice(at, at + length);
    at += length + 2;
    const shown =
      isReport && depth === 0 && bytes.includes("\n") ? report(bytes) : (json(bytes) ?? quoted(bytes));
    const isComplete = bytes.length === length;
    text += (isComplete ? shown : shown.replace(/"$/, "")).replaceAll("\n", `\n${indent}`);
    return isComplete;
  }

  function appendArray(length: number, indent: string, depth: number): boolean {
    if (length === 0) text += "(empty array)";
    for (let i = 1; i <= length; i++) {
      const label = `${String(i).padStart(String(length).length)}) `;
      text += i === 1 ? label : `\n${indent}${label}`;
      if (!append(indent + " ".repeat(label.length), depth + 1)) return false;
    }
    return true;
  }

  const isCut = !append("", 0);
  return { text: isCut ? `${text}…` : text, isCut };
}

const LABELS: Readonly<Record<string, string>> = { "-": "(error) ", ":": "(integer) " };

const report = (bytes: string): string => bytes.trimEnd().split(/\r?\n/).map(escapeBytes).join("\n");

/** Printable UTF-8 stays readable. The result is a valid argument for the console. */
function quoted(bytes: string): string {
  const escape = (run: string): string => (run < "\x80" ? quote(run).slice(1, -1) : escapeBytes(run));
  return `"${bytes.replaceAll(/[\x80-\xff]+|[^\x80-\xff]+/g, escape)}"`;
}

function json(bytes: string): string | undefined {
  if (!/^\s*[[{]/.test(bytes) || !isUnicode(bytes)) return undefined;
  return formatJson(toUnicode(bytes), MAX_DEPTH)?.split("\n").map(printableLine).join("\n");
}
