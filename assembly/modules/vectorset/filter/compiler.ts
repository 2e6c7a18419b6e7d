// Builds a program with the shunting-yard algorithm. Like Redis, it checks only that each operator finds enough
// operands, and not where they stand: `1 2 +` is valid, and `not not 1` is not.
//
// The program is one block. Only the compiler uses the two stacks and the spare room for sorting:
//   | Program | steps | fields | operands | operand stack | operator stack | list items | spare |
import { mergeSort } from "../../../base/sort";
import { Lexer, Token } from "./lexer";
import { Field, Program, Step } from "./program";
import { Type, Value, search } from "./value";
import { OPERATOR_STEPS } from "./work";

/** The room of one token in each of the five parts that follow the Program. */
const TOKEN_BYTES: u32 = offsetof<Step>() + offsetof<Field>() + offsetof<Value>() + 2 * sizeof<u32>();
/** A string is stored as two values. */
const ITEM_BYTES: u32 = 2 * offsetof<Value>();

@unmanaged
export class Compiler {
  program: Program;
  nextOperand: usize;
  operandStack: usize;
  operandDepth: u32;
  operatorStack: usize;
  operatorDepth: u32;
  items: usize;
  spare: usize;

  static blockBytes(tokenCount: u32, itemCount: u32): u32 {
    const spareBytes = max<u32>(tokenCount * offsetof<Field>(), itemCount * ITEM_BYTES);
    return offsetof<Program>() + tokenCount * TOKEN_BYTES + itemCount * ITEM_BYTES + spareBytes;
  }

  /** Returns a compiler that fills a block of `blockBytes`. Discards the previous compiler. */
  static into(block: usize, tokenCount: u32, itemCount: u32): Compiler {
    const compiler = changetype<Compiler>(memory.data(offsetof<Compiler>(), 4));
    const program = (compiler.program = changetype<Program>(block));
    program.steps = program.stepsEnd = block + offsetof<Program>();
    program.fields = program.steps + tokenCount * offsetof<Step>();
    compiler.nextOperand = program.fields + tokenCount * offsetof<Field>();
    compiler.operandStack = compiler.nextOperand + tokenCount * offsetof<Value>();
    compiler.operatorStack = compiler.operandStack + tokenCount * sizeof<u32>();
    compiler.items = compiler.operatorStack + tokenCount * sizeof<u32>();
    compiler.spare = compiler.items + itemCount * ITEM_BYTES;
    program.fixedWork = 1;
    program.scanCount = 1;
    program.fieldCount = compiler.operandDepth = compiler.operatorDepth = 0;
    return compiler;
  }

  /** All tokens must be valid. Returns false if they do not form one expression. */
  compile(text: usize, length: u32): bool {
    this.collectFields(Lexer.over(text, length));
    const lexer = Lexer.over(text, length, this.items);
    for (let token = lexer.next(); token != Token.End; token = lexer.next()) {
      if (token == Token.Literal) this.pushLiteral(lexer.value);
      else if (token == Token.Selector) this.pushField(lexer.value);
      else if (!this.addOperator(token)) return false;
    }
    if (!this.reduce(Token.Or) || this.operatorDepth != 0 || this.operandDepth != 1) return false;
    this.program.result = this.popOperand();
    return true;
  }

  private collectFields(lexer: Lexer): void {
    const program = this.program;
    let count: u32 = 0;
    for (let token = lexer.next(); token != Token.End; token = lexer.next())
      if (token == Token.Selector) copy(program.field(count++), lexer.value);
    mergeSort<Field>(program.fields, this.spare, count);
    for (let i: u32 = 0; i < count; i++) {
      if (i + 1 < count && program.field(i).equals(program.field(i + 1))) continue;
      const field = program.field(program.fieldCount++);
      copy(field, program.field(i));
      field.content = this.newOperand();
      field.content.type = Type.Missing;
    }
  }

  private pushField(name: Value): void {
    const field = search<Field>(this.program.fields, this.program.fieldCount, name);
    this.pushOperand(changetype<Field>(field).content);
  }

  private pushLiteral(value: Value): void {
    if (value.type == Type.List) mergeSort<Value>(value.start, this.spare, value.length);
    const operand = this.newOperand();
    copy(operand, value);
    this.pushOperand(operand);
  }

  private addOperator(token: Token): bool {
    if (token == Token.Close) return this.reduce(Token.Or) && this.operatorDepth-- != 0;
    // Only `**` associates to the right.
    if (token != Token.Open && !this.reduce(token == Token.Power ? Token.Not : token)) return false;
    store<Token>(this.operatorStack + this.operatorDepth++ * sizeof<u32>(), token);
    return true;
  }

  /** Turns the pending operators with at least the precedence of `weakest` into steps. Stops at a parenthesis. */
  private reduce(weakest: Token): bool {
    for (; this.operatorDepth > 0; this.operatorDepth--) {
      const operator = load<Token>(this.operatorStack + (this.operatorDepth - 1) * sizeof<u32>());
      if (operator >> 4 < weakest >> 4) break;
      if (this.operandDepth < (operator == Token.Not ? 1 : 2)) return false;
      const step = changetype<Step>(this.program.stepsEnd);
      this.program.stepsEnd += offsetof<Step>();
      step.type = Type.Number;
      step.operator = operator;
      step.right = this.popOperand();
      step.left = operator == Token.Not ? step.right : this.popOperand();
      this.pushOperand(step);
      this.countWork(step);
    }
    return true;
  }

  private countWork(step: Step): void {
    const program = this.program;
    const fieldCount = u32(step.left.type == Type.Missing) + u32(step.right.type == Type.Missing);
    if (fieldCount == 2 || (step.operator == Token.In && step.right.type == Type.Missing))
      program.scanCount++;
    program.fixedWork += OPERATOR_STEPS + workOf(step.left) + workOf(step.right);
  }

  private newOperand(): Value {
    this.nextOperand += offsetof<Value>();
    return changetype<Value>(this.nextOperand - offsetof<Value>());
  }

  private pushOperand(operand: Value): void {
    store<Value>(this.operandStack + this.operandDepth++ * sizeof<u32>(), operand);
  }

  private popOperand(): Value {
    return load<Value>(this.operandStack + --this.operandDepth * sizeof<u32>());
  }
}

function workOf(operand: Value): u32 {
  if (operand.type == Type.List) return OPERATOR_STEPS * (32 - clz(operand.length));
  return operand.type == Type.String ? operand.length : 0;
}

function copy(to: Value, from: Value): void {
  memory.copy(changetype<usize>(to), changetype<usize>(from), offsetof<Value>());
}
