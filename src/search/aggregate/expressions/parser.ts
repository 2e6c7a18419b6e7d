// Compiles the expression of APPLY or FILTER to a function. From the loosest to the tightest, the operators are
// `||`, `&&`, `!`, comparisons, `+ -`, `* / %` and `^`. A chain of one level is a loop, so its length needs no stack.
import { lowerAscii } from "../../../base/ascii.ts";
import { ReplyError } from "../../../resp/errors.ts";
import { echo, overLimit } from "../../query/errors.ts";
import { MAX_EXPRESSION_DEPTH } from "../limits.ts";
import { isTrue, sizeOf, type Value } from "../values.ts";
import { FUNCTIONS } from "./functions.ts";
import { Lexer, syntaxError, type Token } from "./lexer.ts";
import type { Expression } from "./meter.ts";
import { COMPARISONS, type Operator, power, PRODUCTS, SUMS } from "./operators.ts";

/** @param columnOf returns the column of a property, or throws a ReplyError */
export const compileExpression = (source: string, columnOf: (name: string) => number): Expression =>
  new Parser(new Lexer(source), columnOf).whole();

class Parser {
  #depth = 0;
  /** The columns of the expressions that are plain properties. */
  readonly #columns = new Map<Expression, number>();

  constructor(
    private readonly lexer: Lexer,
    private readonly columnOf: (name: string) => number,
  ) {}

  whole(): Expression {
    const expression = this.#disjunction();
    if (this.lexer.next.kind !== "end") throw syntaxError(this.lexer.next);
    return expression;
  }

  #nested(parse: () => Expression): Expression {
    if (++this.#depth > MAX_EXPRESSION_DEPTH)
      throw overLimit(MAX_EXPRESSION_DEPTH, "levels in an expression");
    const expression = parse();
    this.#depth--;
    return expression;
  }

  #disjunction(): Expression {
    return this.#logical("||", true, () => this.#logical("&&", false, () => this.#comparison()));
  }

  /** @param decisive the truth value that ends the evaluation */
  #logical(sign: string, decisive: boolean, parse: () => Expression): Expression {
    const operands = [parse()];
    while (this.lexer.accept(sign)) operands.push(parse());
    if (operands.length === 1) return operands[0]!;
    return (row, meter) => {
      for (const operand of operands) if (isTrue(operand(row, meter)) === decisive) return Number(decisive);
      return Number(!decisive);
    };
  }

  #comparison(): Expression {
    const product = (): Expression => this.#chain(PRODUCTS, () => this.#power());
    return this.#chain(COMPARISONS, () => this.#chain(SUMS, product), 1);
  }

  #chain(operators: ReadonlyMap<string, Operator>, parse: () => Expression, maxLinks = Infinity): Expression {
    const { lexer } = this;
    const first = parse();
    const links: { operator: Operator; operand: Expression }[] = [];
    while (lexer.next.kind === "sign" && operators.has(lexer.next.text)) {
      if (links.length === maxLinks) throw syntaxError(lexer.next);
      links.push({ operator: operators.get(lexer.take().text)!, operand: parse() });
    }
    if (links.length === 0) return first;
    return (row, meter) => {
      let value = first(row, meter);
      for (const { operator, operand } of links) value = operator(value, operand(row, meter));
      return value;
    };
  }

  #power(): Expression {
    const base = this.#operand();
    if (!this.lexer.accept("^")) return base;
    const exponent = this.#nested(() => this.#power());
    return (row, meter) => power(base(row, meter), exponent(row, meter));
  }

  #operand(): Expression {
    const { lexer } = this;
    if (lexer.accept("!")) {
      const operand = this.#nested(() => this.#comparison());
      return (row, meter) => Number(!isTrue(operand(row, meter)));
    }
    if (lexer.accept("(")) {
      const inner = this.#nested(() => this.#disjunction());
      if (!lexer.accept(")")) throw syntaxError(lexer.next);
      return inner;
    }
    // Only a literal can have a sign.
    const sign = lexer.accept("-") ? -1 : lexer.accept("+") ? 1 : undefined;
    const token = lexer.take();
    const { kind, text } = token;
    if (kind === "number") return constant((sign ?? 1) * Number(text));
    if (kind === "name" && text === "inf") return constant((sign ?? 1) * Infinity);
    if (sign !== undefined || kind === "sign" || kind === "end") throw syntaxError(token);
    if (kind === "string") return constant(text);
    if (kind === "property") return this.#property(text);
    if (lexer.accept("(")) return this.#call(token);
    if (text === "NULL") return constant(null);
    throw syntaxError(token, `Unknown symbol '${echo(text)}'`);
  }

  #property(name: string): Expression {
    const column = this.columnOf(name);
    const expression: Expression = (row, { budget }) => {
      const value = row[column];
      if (value === undefined)
        throw new ReplyError(
          `Could not find the value for a parameter name, consider using EXISTS if applicable for ${echo(name)}`,
        );
      budget.work(sizeOf(value)); // no operator or function takes more than linear time
      return value;
    };
    this.#columns.set(expression, column);
    return expression;
  }

  #call(token: Token): Expression {
    const name = lowerAscii(token.text);
    const operands = this.#operands();
    if (name === "matched_terms") throw new ReplyError("ERR the function matched_terms is not supported");
    const definition = FUNCTIONS.get(name);
    const [min, max = min] = (name === "case" ? [3] : name === "exists" ? [1] : definition?.arity) ?? [];
    if (min === undefined) throw syntaxError(token, `Unknown function name '${echo(token.text)}'`);
    if (operands.length < min || operands.length > max!) {
      const expected = min === max ? min : `between ${min} and ${max}`;
      throw syntaxError(
        token,
        `Function '${name}' expects ${expected} arguments, but got ${operands.length}`,
      );
    }
    if (definition !== undefined)
      return (row, meter) => {
        const values = operands.map((operand) => operand(row, meter));
        return definition.call(values, meter);
      };
    const [first, then, otherwise] = operands as [Expression, Expression, Expression];
    if (name === "case") return (row, meter) => (isTrue(first(row, meter)) ? then : otherwise)(row, meter);
    const column = this.#columns.get(first);
    return (row, meter) =>
      Number(((column === undefined ? first(row, meter) : row[column]) ?? null) !== null);
  }

  #operands(): Expression[] {
    const operands: Expression[] = [];
    if (this.lexer.accept(")")) return operands;
    do operands.push(this.#nested(() => this.#disjunction()));
    while (this.lexer.accept(","));
    if (!this.lexer.accept(")")) throw syntaxError(this.lexer.next);
    return operands;
  }
}

const constant =
  (value: Value): Expression =>
  () =>
    value;
