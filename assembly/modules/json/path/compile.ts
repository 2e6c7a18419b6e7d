// Compiles the text of a path (see program.ts for the result). The language is RedisJSON's:
//
//   path       "$" segment*                   a legacy path omits the "$", and may omit the first "."
//   segment    ("." | "..") (name | "*" | brackets)  |  brackets
//   brackets   "[" (strings | indexes | slice | "*" | "?" filter) "]"
//   filter     condition (("&&" | "||") condition)*
//   condition  "(" filter ")"  |  operand (("==" | "!=" | "<" | "<=" | ">" | ">=" | "=~") operand)?
//   operand    ("@" | "$") (name | "*")? segment*  |  literal
import { REFUSED_OUT_OF_MEMORY } from "../../../status";
import { isReplayed } from "../../../base/replay";
import { Cause, refuse } from "../../../wire/refusal";
import { Char } from "../characters";
import {
  COMPILED,
  DESCENDANTS,
  EQUAL,
  EXISTS,
  FILTER,
  FROM_CURRENT,
  FROM_ROOT,
  GREATER,
  GREATER_OR_EQUAL,
  INDEXES,
  Instruction,
  LEGACY_ROOT_PATH,
  LESS,
  LESS_OR_EQUAL,
  MATCHES_REGEX,
  NAMES,
  NOT_EQUAL,
  OR,
  Path,
  ROOT_PATH,
  WILDCARD,
} from "./program";
import { END_OF_TEXT, isNameCharacter, isQuote } from "./scanner";
import { Writer } from "./writer";

const MAX_PATH_BYTES: u32 = 65_536;
/** The most filters and parentheses that can be nested. */
export const MAX_NESTING: u32 = 64;
/** No token has more output for each of its bytes. The most is for a condition that is one digit. */
const MAX_OUTPUT_PER_BYTE: u64 = 32;

export function isLegacyPath(ptr: usize, length: u32): bool {
  if (length == 0 || load<u8>(ptr) != Char.DOLLAR) return true;
  return length > 1 && load<u8>(ptr, 1) != Char.POINT && load<u8>(ptr, 1) != Char.OPEN_BRACKET;
}

export function isRootPath(ptr: usize, length: u32): bool {
  return length == 1 && (load<u8>(ptr) == Char.DOLLAR || load<u8>(ptr) == Char.POINT);
}

/** Returns a PathId or a refusal. The compiled path does not refer to the text. */
export function compilePath(ptr: usize, length: u32): i32 {
  const isLegacy = isLegacyPath(ptr, length);
  if (isRootPath(ptr, length)) return isLegacy ? LEGACY_ROOT_PATH : ROOT_PATH;
  if (length > MAX_PATH_BYTES && !isReplayed())
    return refuse("ERR JSON path exceeds the limit of 65536 bytes", Cause.Unsupported);
  const room = offsetof<Path>() + MAX_OUTPUT_PER_BYTE * length;
  if (room > u32.MAX_VALUE || !COMPILED.reserve(<u32>room)) return REFUSED_OUT_OF_MEMORY;
  const path = changetype<Path>(COMPILED.end());
  const compiler = changetype<Compiler>(memory.data(offsetof<Compiler>(), 4));
  compiler.start = ptr;
  compiler.at = isLegacy ? ptr : ptr + 1;
  compiler.end = ptr + length;
  compiler.out = changetype<usize>(path.first());
  const status = compiler.path(isLegacy);
  if (status != 0) return status;
  path.isLegacy = isLegacy;
  path.size = <u32>(compiler.out - changetype<usize>(path));
  assert(path.size <= room);
  classify(path);
  return Path.keep(path);
}

/** Sets `isStatic` and `last`. */
function classify(path: Path): void {
  path.isStatic = true;
  for (let segment = path.first(); changetype<usize>(segment) < path.end(); segment = segment.next()) {
    path.last = <u32>(changetype<usize>(segment) - changetype<usize>(path));
    if (!isSingular(segment)) path.isStatic = false;
  }
}

function isSingular(segment: Instruction): bool {
  const bodyBytes = segment.size - <u32>offsetof<Instruction>();
  if (segment.kind == NAMES) return bodyBytes == 4 + load<u32>(segment.body());
  return segment.kind == INDEXES && bodyBytes == 4;
}

/** A recursive-descent parser. Each rule returns 0 or a refusal. `nesting` counts filters and parentheses. */
@unmanaged
class Compiler extends Writer {
  path(isLegacy: bool): i32 {
    let status = isLegacy && this.current() != Char.POINT ? this.selector(0) : 0;
    if (status == 0) status = this.segments(0);
    return status != 0 || this.peek() == END_OF_TEXT
      ? status
      : this.expected("'.', '[' or the end of the path");
  }

  private segments(nesting: u32): i32 {
    let status = 0;
    while (status == 0) {
      if (this.accept(Char.POINT)) {
        if (this.current() == Char.POINT) {
          this.at++;
          this.close(this.open(DESCENDANTS));
        }
      } else if (this.current() != Char.OPEN_BRACKET) break;
      status = this.selector(nesting);
    }
    return status;
  }

  private selector(nesting: u32): i32 {
    if (isNameCharacter(this.peek())) return this.bareName();
    if (this.accept(Char.STAR)) return this.close(this.open(WILDCARD));
    if (!this.accept(Char.OPEN_BRACKET)) return this.expected("a name, '*' or '['");
    const status = this.bracketed(nesting);
    return status != 0 || this.accept(Char.CLOSE_BRACKET) ? status : this.expected("']'");
  }

  private bracketed(nesting: u32): i32 {
    if (this.isAtNumber() || this.current() == Char.COLON) return this.indexesOrSlice();
    if (isQuote(this.current())) return this.quotedNames();
    if (this.accept(Char.STAR)) return this.close(this.open(WILDCARD));
    if (this.accept(Char.QUESTION_MARK)) return this.filter(nesting + 1);
    return this.expected("an index, a slice, a name in quotes, '*' or '?'");
  }

  private filter(nesting: u32): i32 {
    if (nesting > MAX_NESTING)
      return refuse(
        "ERR JSON path exceeds the limit of 64 nested filters and parentheses",
        Cause.Unsupported,
      );
    const filter = this.open(FILTER);
    let status = this.condition(nesting);
    while (status == 0) {
      if (this.acceptWord("||")) this.close(this.open(OR));
      else if (!this.acceptWord("&&")) break;
      status = this.condition(nesting);
    }
    return this.close(filter, status);
  }

  private condition(nesting: u32): i32 {
    if (this.accept(Char.OPEN_PARENTHESIS)) {
      const status = this.filter(nesting + 1);
      return status != 0 || this.accept(Char.CLOSE_PARENTHESIS)
        ? status
        : this.expected("an operator or ')'");
    }
    const condition = this.open(EXISTS);
    const status = this.operand(nesting);
    if (status != 0) return status;
    condition.kind = this.comparison();
    return this.close(condition, condition.kind == EXISTS ? 0 : this.operand(nesting));
  }

  /** Consumes a comparison operator and returns its kind. Returns EXISTS if there is none. */
  private comparison(): u32 {
    if (this.acceptWord("==")) return EQUAL;
    if (this.acceptWord("!=")) return NOT_EQUAL;
    if (this.acceptWord("<=")) return LESS_OR_EQUAL;
    if (this.acceptWord("<")) return LESS;
    if (this.acceptWord(">=")) return GREATER_OR_EQUAL;
    if (this.acceptWord(">")) return GREATER;
    return this.acceptWord("=~") ? MATCHES_REGEX : EXISTS;
  }

  private operand(nesting: u32): i32 {
    const isFromRoot = this.accept(Char.DOLLAR);
    if (!isFromRoot && !this.accept(Char.AT)) return this.literal();
    const operand = this.open(isFromRoot ? FROM_ROOT : FROM_CURRENT);
    if (isNameCharacter(this.peek()) || this.current() == Char.STAR) this.selector(nesting);
    return this.close(operand, this.segments(nesting));
  }
}
