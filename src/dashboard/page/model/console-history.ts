// The lines that the arrow keys recall in the console.
import { splitWords } from "../../../base/words.ts";
import { hasCredentials, redact } from "../../keys/redaction.ts";

const MAX_LINES = 200;

/** Removes quotes, so that they cannot hide a command's name. */
const unquoted = (line: string): string =>
  (splitWords(line) ?? line.replaceAll(/["']/g, "").trim().split(/\s+/)).join(" ");

export const withoutCredentials = (line: string): string =>
  hasCredentials(unquoted(line)) ? redact(unquoted(line)) : line;

/** Returns the history, newest first. A line that may contain a password is left out. */
export function withLine(history: readonly string[], line: string): readonly string[] {
  if (line === history[0] || hasCredentials(unquoted(line))) return history;
  return [line, ...history].slice(0, MAX_LINES);
}
