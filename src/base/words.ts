// Splits a line into words and quotes words, using the quoting rules of redis.conf and the AOF manifest. All
// strings are latin1 with one character per byte (see byte-text.ts).

const ESCAPES: Readonly<Record<string, string>> = { n: "\n", r: "\r", t: "\t", b: "\b", a: "\x07" };
const LETTERS: Readonly<Record<string, string>> = {
  "\n": "\\n", "\r": "\\r", "\t": "\\t", "\b": "\\b", "\x07": "\\a", '"': '\\"', "\\": "\\\\",
}; // prettier-ignore

/**
 * Any character in SPACES (C's `isspace`) is skipped between words, but only those in ENDS terminate an
 * unquoted word.
 */
const SPACES = " \t\n\r\v\f";
const ENDS = " \t\n\r";

/** Returns the text as one double-quoted word, escaping everything that is not printable ASCII. */
export function quote(text: string): string {
  return `"${text.replace(/[^ !#-[\]-~]/g, escaped)}"`;
}

/** Like `quote`, but returns the text unchanged if it needs no quotes. */
export const quoteIfNeeded = (text: string): string =>
  /^[!$-&(-[\]-~][!#-&(-[\]-~]*$/.test(text) ? text : quote(text);

/** Escapes control characters, so that the text fits on one line. */
export const onOneLine = (text: string): string => text.replace(/\p{Cc}/gu, escaped);

function escaped(char: string): string {
  return LETTERS[char] ?? `\\x${char.charCodeAt(0).toString(16).padStart(2, "0")}`;
}

/**
 * Splits a line into words and removes the quotes. `"..."` supports \n \r \t \b \a and \xHH, and a backslash
 * escapes any other character. `'...'` supports only \'.
 * @returns undefined if the quotes are unbalanced or a closing quote is not followed by whitespace
 */
export function splitWords(line: string): string[] | undefined {
  const words: string[] = [];
  let at = 0;
  for (;;) {
    while (at < line.length && SPACES.includes(line[at]!)) at++;
    if (at >= line.length) return words;
    let word = "";
    while (at < line.length && !ENDS.includes(line[at]!)) {
      const char = line[at]!;
      if (char !== '"' && char !== "'") {
        word += char;
        at++;
        continue;
      }
      const quoted = readQuoted(line, at);
      if (quoted === undefined) return undefined;
      word += quoted.text;
      at = quoted.end;
      if (at < line.length && !SPACES.includes(line[at]!)) return undefined;
      break;
    }
    words.push(word);
  }
}

/** Parses the quoted string that opens at `start`. `end` is the index after its closing quote. */
function readQuoted(line: string, start: number): { text: string; end: number } | undefined {
  const mark = line[start];
  let text = "";
  for (let at = start + 1; at < line.length; at++) {
    const char = line[at]!;
    if (char === mark) return { text, end: at + 1 };
    const next = line[at + 1];
    if (char !== "\\" || next === undefined || (mark === "'" && next !== "'")) {
      text += char;
      continue;
    }
    at++;
    const hex = line.slice(at + 1, at + 3);
    if (mark === '"' && next === "x" && /^[0-9a-fA-F]{2}$/.test(hex)) {
      text += String.fromCharCode(Number.parseInt(hex, 16));
      at += 2;
    } else {
      text += mark === '"' ? (ESCAPES[next] ?? next) : next;
    }
  }
  return undefined;
}
