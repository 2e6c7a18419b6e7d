// Parses the conditions that contain no other expression: words, phrases, fuzzy terms, and lists of tags.
import { unsupported } from "../errors.ts";
import type { Token } from "./lexer.ts";
import type { Tokens } from "./tokens.ts";
import type { Affix, Expression, Tag, TextCondition } from "./tree.ts";

const MAX_FUZZY_DISTANCE = 3;

/** In quoted text, an escaped character, or a separator: a space, a tab, or punctuation except `$` and `_`. */
const ESCAPE_OR_SEPARATOR = /\\.|[\t -#%-/:-@[\]^`{-~]/gs;

export function parseTextCondition(tokens: Tokens): Expression {
  if (tokens.isAt("%")) return tokens.counted(parseFuzzy(tokens));
  if (tokens.isAt("quoted")) return { kind: "phrase", words: splitQuoted(tokens) };
  if (tokens.dialect === 1 && tokens.accept('"')) {
    const words = parseWords(tokens).map(({ text }) => text);
    tokens.expect('"');
    return { kind: "phrase", words };
  }
  return acceptAffix(tokens) ?? parseBareWords(tokens);
}

/** In dialect 1, adjacent words are one operand: `@f:a b` searches `f` for both. Only the first two may be numbers. */
function parseBareWords(tokens: Tokens): Expression {
  const word = (value: Token): Expression => tokens.counted({ kind: "word", value });
  if (tokens.isAt("stopWord")) return word(tokens.take());
  const first = word(tokens.expectValue());
  const second = tokens.dialect === 1 ? tokens.acceptValue() : undefined;
  if (second === undefined) return first;
  const children = [first, word(second)];
  while (tokens.isAt("word")) children.push(word(tokens.take()));
  return { kind: "and", children };
}

/** The words of a tag, or of a phrase in dialect 1. That dialect skips stop words, but only after two words. */
function parseWords(tokens: Tokens): Token[] {
  const words: Token[] = [];
  for (let word: Token | undefined = tokens.expectValue(); word !== undefined; word = tokens.acceptValue()) {
    words.push(tokens.counted(word));
    while (words.length > 1 && tokens.isAt("stopWord")) tokens.take();
  }
  return words;
}

function splitQuoted(tokens: Tokens): string[] {
  const { text } = tokens.take();
  const words: string[] = [];
  let start = 0;
  for (const { 0: match, index } of text.matchAll(ESCAPE_OR_SEPARATOR)) {
    if (match.length > 1) continue;
    if (index > start) words.push(tokens.counted(text.slice(start, index)));
    start = index + 1;
  }
  if (start < text.length) words.push(tokens.counted(text.slice(start)));
  // A phrase without words counts as one term.
  return words.length === 0 ? tokens.counted(words) : words;
}

function parseFuzzy(tokens: Tokens): TextCondition {
  let distance = 0;
  while (distance < MAX_FUZZY_DISTANCE && tokens.accept("%")) distance++;
  const value = tokens.accept("stopWord") ?? tokens.expectValue();
  for (let closed = 0; closed < distance; closed++) tokens.expect("%");
  return { kind: "fuzzy", value, distance };
}

function acceptAffix(tokens: Tokens): Affix | undefined {
  const { kind } = tokens.next;
  if (kind === "wildcard") throw unsupported("a wildcard pattern (w'...')");
  if (kind !== "prefix" && kind !== "suffix" && kind !== "infix") return undefined;
  return tokens.counted({ kind, value: tokens.take() });
}

/** Parses what follows `{`. In dialect 1 the closing brace is optional and ends nothing: `{a} | b` is `{a | b}`. */
export function parseTags(tokens: Tokens): Tag[] {
  const tags: Tag[] = [];
  do {
    const words = (): Token[] =>
      tokens.isAt("stopWord") ? [tokens.counted(tokens.take())] : parseWords(tokens);
    tags.push(acceptAffix(tokens) ?? { kind: "exact", words: words() });
    while (tokens.dialect === 1 && tokens.isAt("}")) tokens.take();
  } while (tokens.accept("|"));
  if (tokens.dialect === 2) tokens.expect("}");
  return tags;
}
