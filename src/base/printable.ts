// Escapes untrusted text for logs and terminals, so that a client or peer cannot inject log lines or terminal
// control sequences.

/** Control characters, line and paragraph separators, and bidirectional text controls. */
const UNPRINTABLE = /[\p{Cc}\u2028\u2029\p{Bidi_Control}]/gu;

/**
 * Escapes one character: as `\xHH` below U+0020, otherwise as `\uHHHH`. Escaping the output of JSON.stringify
 * keeps it valid JSON, because its strings contain no characters below U+0020, and JSON allows the `\uHHHH`
 * form.
 */
function escape(char: string): string {
  const code = char.charCodeAt(0);
  return code < 0x20
    ? `\\x${code.toString(16).padStart(2, "0")}`
    : `\\u${code.toString(16).padStart(4, "0")}`;
}

/** Escapes every unprintable character of Unicode text, line breaks included. */
export const printableLine = (text: string): string => text.replace(UNPRINTABLE, escape);

/** Like `printableLine`, but keeps line feeds and tabs. */
export const printableText = (text: string): string =>
  text.replace(UNPRINTABLE, (char) => (char === "\n" || char === "\t" ? char : escape(char)));
