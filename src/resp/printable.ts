// Escaping for logs and terminals: text from a client or a peer must not start a line or send a terminal command.

/** Control characters, line and paragraph separators, and the controls that reorder the text around them. */
const UNPRINTABLE = /[\p{Cc}\u2028\u2029\p{Bidi_Control}]/gu;

/** JSON.stringify escapes everything below U+0020 itself, and `\u007f` is valid JSON, so escaping keeps JSON valid. */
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
