// Translates a regular expression from the syntax of Rust's regex crate, which RedisJSON uses, to that of RE2. It
// also estimates the cost, so that the engine can refuse an expensive pattern before re2js starts to compile it.
// re2js finds the syntax errors that the two dialects have in common.

export type Translation =
  | {
      readonly kind: "translated";
      readonly source: string;
      /** The estimated number of instructions. Each byte of a subject can run each instruction. */
      readonly size: number;
      /** The cost of compiling, in the steps of assembly/modules/json/budget.ts. */
      readonly compileSteps: number;
    }
  | { readonly kind: "invalid" }
  /** Valid in Rust, but RE2 would reject the pattern or give it another meaning. */
  | { readonly kind: "unsupported" };

const BASE_STEPS = 5000;
const STEPS_PER_CHARACTER = 200;
const STEPS_PER_INSTRUCTION = 500;
const STEPS_PER_UNICODE_CLASS = 50_000;
/** Without case sensitivity, re2js visits each character of a range, up to the last one that has a case. */
const STEPS_PER_FOLDED_CHARACTER = 10;
const LAST_CASED_CHARACTER = 0x1e943;

/** Rust's classes cover all of Unicode, and RE2's only ASCII. Each text is for use between brackets. */
const UNICODE_CLASSES: ReadonlyMap<string, string> = new Map([
  ["\\d", "\\p{Nd}"],
  ["\\D", "\\P{Nd}"],
  ["\\s", "\\p{White_Space}"],
  ["\\S", "\\P{White_Space}"],
  ["\\w", "\\pL\\pM\\p{Nd}\\p{Nl}\\p{Pc}"],
  ["\\W", "\\pC\\pZ\\pS\\p{No}\\p{Pd}\\p{Ps}\\p{Pe}\\p{Pi}\\p{Pf}\\p{Po}"],
]);

const ESCAPE = String.raw`\\(?:[pPxuU]\{[\w =:!^-]*\}|b\{[a-z-]+\}|[pP].|x\w\w|u\w{4}|U\w{8}|.)`;
const GROUP_START = String.raw`\(\?(?:P?<\w*>|[a-zA-Z-]*[:)])`;
const REPETITION = String.raw`\{ *\d+ *(?:, *(?:\d+ *)?)?\}`;
const OUTER_TOKEN = new RegExp(String.raw`${ESCAPE}|${GROUP_START}|${REPETITION}|\[\^?\]?|.`, "suy");
const CLASS_TOKEN = new RegExp(String.raw`${ESCAPE}|\[:\^?[a-z]+:\]|&&|--|~~|.`, "suy");
const HEX_ESCAPE = /^\\[xuU]\{?([\da-fA-F]+)\}?$/;
/** Quoted text, any byte, and octal escapes exist only in RE2. */
const INVALID_ESCAPE = /^\\[QC\d]/;
/** Boundaries at the start or end of a word, and the flags for verbose mode, Unicode and CRLF. */
const UNSUPPORTED_OUTER = /^(\\[<>]|\\b\{[a-z]|\(\?[a-zA-Z-]*[xuR][a-zA-Z-]*[:)])/;
/** Nested classes and set operations. */
const UNSUPPORTED_IN_CLASS = /^(\[|&&|--|~~)$/;

export function translate(pattern: string): Translation {
  const isCaseless = /\(\?[a-zA-Z]*i/.test(pattern);
  const size = new SizeEstimate();
  let source = "";
  let steps = BASE_STEPS + STEPS_PER_CHARACTER * pattern.length;
  let isInClass = false;
  for (let at = 0, previous = ""; at < pattern.length; at += previous.length) {
    const tokens: RegExp = isInClass ? CLASS_TOKEN : OUTER_TOKEN;
    tokens.lastIndex = at;
    const token = tokens.exec(pattern)![0];
    if (INVALID_ESCAPE.test(token) || (!isInClass && isInvalidRepetition(token))) return { kind: "invalid" };
    if ((isInClass ? UNSUPPORTED_IN_CLASS : UNSUPPORTED_OUTER).test(token)) return { kind: "unsupported" };
    if (!isInClass && !size.add(token)) return { kind: "invalid" };
    const text = translateToken(token, isInClass);
    source += text;
    steps += STEPS_PER_UNICODE_CLASS * (text.match(/\\p/gi)?.length ?? 0);
    if (isInClass && isCaseless && previous === "-")
      steps += STEPS_PER_FOLDED_CHARACTER * Math.min(codePointOf(token), LAST_CASED_CHARACTER);
    isInClass = isInClass ? token !== "]" : token.startsWith("[");
    previous = token;
  }
  if (isInClass || !size.isBalanced) return { kind: "invalid" };
  return {
    kind: "translated",
    source,
    size: size.total,
    compileSteps: steps + STEPS_PER_INSTRUCTION * size.total,
  };
}

function translateToken(token: string, isInClass: boolean): string {
  const members = UNICODE_CLASSES.get(token);
  if (members !== undefined) return isInClass ? members : `[${members}]`;
  if (!isInClass && token.startsWith("{")) return token.replace(/ +|\b0+\B/g, "");
  return token.replace(HEX_ESCAPE, "\\x{$1}");
}

const countsOf = (repetition: string): number[] => (repetition.match(/\d+/g) ?? []).map(Number);

/** RE2 reads a brace that starts no repetition as a literal. */
function isInvalidRepetition(token: string): boolean {
  if (!token.startsWith("{")) return false;
  const [least, most = Infinity] = countsOf(token);
  return least === undefined || least > most;
}

function codePointOf(token: string): number {
  const digits = HEX_ESCAPE.exec(token)?.[1];
  return digits === undefined ? token.codePointAt(0)! : Number.parseInt(digits, 16);
}

/** Counts instructions. A counted repetition is compiled as that many copies of its operand. */
class SizeEstimate {
  /** A larger size is reported as this one, which is far above the engine's limit. */
  static readonly #MAX_SIZE = 1_000_000;
  /** Every program has an instruction for a match and one for a failure. */
  total = 2;
  /** The value of `total` at the start of each open group. */
  readonly #groupStarts: number[] = [];
  /** The size of the operand, if a repetition follows. */
  #lastSize = 0;

  get isBalanced(): boolean {
    return this.#groupStarts.length === 0;
  }

  /** Adds a token outside a class. Returns false for a parenthesis that closes no group, or a leading `?`. */
  add(token: string): boolean {
    if (token === ")" && this.isBalanced) return false;
    // matcher.ts puts the pattern in a group, whose flags a leading `?` would start.
    if (token === "?" && this.#lastSize === 0) return false;
    const start = token === ")" ? this.#groupStarts.pop()! : this.total;
    if (token.startsWith("(") && !token.endsWith(")")) this.#groupStarts.push(this.total);
    if (/^[{*+?]/.test(token)) {
      const copies = Math.min(Math.max(1, ...countsOf(token)), SizeEstimate.#MAX_SIZE);
      // Each copy that is optional needs a branch.
      const branches = /^\{[ \d]+\}$/.test(token) ? 0 : copies;
      const added = this.#lastSize * (copies - 1) + branches;
      this.total += added;
      this.#lastSize += added;
    } else if (!/^\(\?.*\)$/.test(token)) {
      this.#lastSize = ++this.total - start;
    }
    this.total = Math.min(this.total, SizeEstimate.#MAX_SIZE);
    return true;
  }
}
