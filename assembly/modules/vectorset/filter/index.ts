// The expression language of `VSIM ... FILTER`. A compiled filter points into its expression and into itself, so
// neither may move before `releaseFilter`.
import { allocBuffer } from "../../../heap/buffers";
import { free } from "../../../heap/heap";
import { Compiler } from "./compiler";
import { Lexer, Token } from "./lexer";
import { Program } from "./program";
import { Work } from "./work";

export const FILTER_SYNTAX_ERROR: i32 = 1;
export const FILTER_OUT_OF_MEMORY: i32 = 2;
export const FILTER_TOO_LARGE: i32 = 3;

/** A list counts as one token. */
const MAX_TOKENS: u32 = 1 << 16;
/** The total of all lists. */
const MAX_LIST_ITEMS: u32 = 1 << 20;

/** The reason why `compileFilter` last returned 0. */
export let filterFailure: i32 = 0;
/** After FILTER_SYNTAX_ERROR, Redis's error message quotes the expression from this offset to its end or a NUL. */
export let filterErrorAt: u32 = 0;

/** Compiles an expression. Returns 0 on failure, and then sets `filterFailure`. */
export function compileFilter(text: usize, length: u32): usize {
  Work.steps = 0;
  // The first pass measures the program. It also reports an invalid token before any misplaced one, as Redis does.
  const lexer = Lexer.over(text, length);
  let tokenCount: u32 = 0;
  for (let token = lexer.next(); token != Token.End; token = lexer.next()) {
    if (token == Token.Invalid)
      return fail(FILTER_SYNTAX_ERROR, lexer.at < text + length ? <u32>(lexer.at - text) : 0);
    if (++tokenCount > MAX_TOKENS || lexer.itemCount > MAX_LIST_ITEMS) return fail(FILTER_TOO_LARGE);
  }
  const block = allocBuffer(Compiler.blockBytes(tokenCount, lexer.itemCount));
  if (block == 0) return fail(FILTER_OUT_OF_MEMORY);
  if (Compiler.into(block, tokenCount, lexer.itemCount).compile(text, length)) return block;
  free(block);
  return fail(FILTER_SYNTAX_ERROR);
}

/**
 * Returns true if the attributes, which may be invalid JSON or empty, satisfy the filter. Returns false once the
 * `Work` is exhausted. Allocates nothing.
 */
export function matchesFilter(filter: usize, json: usize, length: u32): bool {
  const program = changetype<Program>(filter);
  Work.steps += <u64>program.scanCount * length + program.fixedWork;
  return !Work.isExhausted() && program.readFields(json, json + length) && program.evaluate();
}

export function releaseFilter(filter: usize): void {
  free(filter);
}

function fail(reason: i32, offset: u32 = 0): usize {
  filterFailure = reason;
  filterErrorAt = offset;
  return 0;
}
