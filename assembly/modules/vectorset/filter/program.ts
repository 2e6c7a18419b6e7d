// A compiled filter. Each step points to its operands and stores its own result, so evaluation needs no stack.
import { Char } from "../../json/characters";
import { arrayContains, peek, readValue, skipString, skipValue } from "./attributes";
import { Token } from "./lexer";
import { Type, Value, search, skipSpaces } from "./value";
import { POWER_STEPS, Work } from "./work";

const PROBE: usize = memory.data(offsetof<Value>(), 8);

/** An operator. The inherited value is its result. */
@unmanaged
export class Step extends Value {
  operator: Token;
  /** For `not`, the same as `right`. */
  left: Value;
  right: Value;
}

/** A selected field. The inherited value is its name. */
@unmanaged
export class Field extends Value {
  content: Value;
}

@unmanaged
export class Program {
  /** The steps in the order of evaluation. */
  steps: usize;
  stepsEnd: usize;
  /** The distinct fields, sorted by name. */
  fields: usize;
  fieldCount: u32;
  result: Value;
  /** The `Work` that is known before an evaluation: the passes over the attributes, and the further steps. */
  scanCount: u32;
  fixedWork: u64;

  @inline field(index: u32): Field {
    return changetype<Field>(this.fields + index * offsetof<Field>());
  }

  /**
   * Reads all fields in one pass. Returns false if one is missing or invalid. That rejects the element whatever the
   * operators are, because `and` and `or` do not short-circuit in Redis.
   */
  readFields(json: usize, end: usize): bool {
    let missing = this.fieldCount;
    if (missing == 0) return true;
    for (let i: u32 = 0; i < missing; i++) this.field(i).content.type = Type.Missing;
    const key = changetype<Value>(PROBE);
    key.type = Type.String;
    let at = skipSpaces(json, end);
    for (let separator: u32 = Char.OPEN_BRACE; peek(at, end) == separator; separator = Char.COMMA) {
      const quote = skipSpaces(at + 1, end);
      at = peek(quote, end) == Char.QUOTE ? skipString(quote, end) : 0;
      if (at == 0) return false;
      key.setText(quote + 1, <u32>(at - quote - 2));
      at = skipSpaces(at, end);
      if (peek(at, end) != Char.COLON) return false;
      at = skipSpaces(at + 1, end);
      // A selector without a name selects nothing. Of duplicate keys, the first one counts.
      const field = search<Field>(this.fields, this.fieldCount, key);
      if (field != 0 && key.length != 0 && changetype<Field>(field).content.type == Type.Missing) {
        if (readValue(changetype<Field>(field).content, at, end) == 0) return false;
        if (--missing == 0) return true;
      }
      at = skipValue(at, end);
      if (at == 0) return false;
      at = skipSpaces(at, end);
    }
    return false;
  }

  evaluate(): bool {
    for (let at = this.steps; at < this.stepsEnd; at += offsetof<Step>()) {
      const step = changetype<Step>(at);
      step.number = apply(step.operator, step.left, step.right);
      if (Work.isExhausted()) return false;
    }
    return this.result.isTrue();
  }
}

function apply(operator: Token, left: Value, right: Value): f64 {
  if (operator == Token.And) return f64(left.isTrue() && right.isTrue());
  if (operator == Token.Or) return f64(left.isTrue() || right.isTrue());
  if (operator == Token.Not) return f64(!right.isTrue());
  if (operator == Token.Equal) return f64(left.equals(right));
  if (operator == Token.NotEqual) return f64(!left.equals(right));
  if (operator == Token.In) return f64(isIn(left, right));
  const a = left.toNumber();
  const b = right.toNumber();
  if (operator == Token.Less) return f64(a < b);
  if (operator == Token.LessOrEqual) return f64(a <= b);
  if (operator == Token.Greater) return f64(a > b);
  if (operator == Token.GreaterOrEqual) return f64(a >= b);
  if (operator == Token.Add) return a + b;
  if (operator == Token.Subtract) return a - b;
  if (operator == Token.Multiply) return a * b;
  if (operator == Token.Divide) return a / b;
  return operator == Token.Remainder ? remainder(a, b) : power(a, b);
}

/** The division takes one iteration for each bit by which the operands' magnitudes differ. */
function remainder(a: f64, b: f64): f64 {
  Work.steps += 2 * max(exponentOf(a) - exponentOf(b), 0);
  return a % b;
}

function exponentOf(value: f64): i32 {
  return <i32>(reinterpret<u64>(abs(value)) >> 52);
}

function power(a: f64, b: f64): f64 {
  Work.steps += POWER_STEPS;
  // In these cases C's pow returns 1, and Math.pow can return NaN.
  return a == 1 || (a == -1 && abs(b) == Infinity) ? 1 : Math.pow(a, b);
}

function isIn(item: Value, container: Value): bool {
  if (container.type == Type.List) return listContains(container, item);
  if (container.type == Type.Array) return arrayContains(container, item);
  return container.type == Type.String && item.type == Type.String && container.contains(item);
}

/** Has the same result as `Value.equals` with each item of the list. */
function listContains(list: Value, item: Value): bool {
  const isString = item.type == Type.String;
  if (isString && search<Value>(list.start, list.length, item) != 0) return true;
  const probe = changetype<Value>(PROBE);
  probe.setNumber(item.toNumber());
  if (item.type == Type.Null || isNaN(probe.number)) return false;
  if (search<Value>(list.start, list.length, probe) != 0) return true;
  probe.type = Type.Converted;
  return !isString && search<Value>(list.start, list.length, probe) != 0;
}
