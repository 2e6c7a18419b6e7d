// Splits an expression into tokens. A NUL byte ends the expression, as in Redis.
import { parsedDouble, readDouble } from "../../../base/double";
import { Char } from "../../json/characters";
import { peek } from "./attributes";
import { MAX_NUMBER_BYTES, Type, Value, isDigit, isLetter, isWordByte, skipSpaces } from "./value";

/** An operator's high four bits are its precedence. */
export const enum Token {
  End,
  Invalid,
  Literal,
  Selector,
  Close,
  Open,
  Or = 0x10,
  And = 0x20,
  Equal = 0x30,
  NotEqual,
  Less,
  LessOrEqual,
  Greater,
  GreaterOrEqual,
  In,
  Add = 0x40,
  Subtract,
  Multiply = 0x50,
  Divide,
  Remainder,
  Power = 0x60,
  Not = 0x70,
}

const OPERATOR_BYTES = "()!*/%+-<>=&|";

@unmanaged
export class Lexer {
  /** After an invalid token, the position that Redis reports. */
  at: usize;
  end: usize;
  /** The latest literal, or the name of the latest selector. */
  value: Value;
  /** The number of items in all lists so far. */
  itemCount: u32;
  /** Where the next list stores its items, with room for two values per item. 0 discards the items. */
  items: usize;
  previous: Token;

  /** Discards the previous lexer. */
  static over(text: usize, length: u32, items: usize = 0): Lexer {
    const lexer = changetype<Lexer>(memory.data(offsetof<Lexer>(), 4));
    lexer.at = text;
    lexer.end = text + length;
    lexer.value = changetype<Value>(memory.data(offsetof<Value>(), 8));
    lexer.itemCount = 0;
    lexer.items = items;
    lexer.previous = Token.Open;
    return lexer;
  }

  next(): Token {
    return (this.previous = this.readToken());
  }

  private readToken(): Token {
    const first = this.skipToByte();
    if (first == 0) return Token.End;
    const second = this.byte(1);
    const isSign = first == Char.MINUS && isDigit(second) && this.previous >= Token.Open;
    if (isDigit(first) || isSign) return this.readNumber();
    if (first == Char.QUOTE || first == Char.SINGLE_QUOTE) return this.readString();
    if (first == Char.OPEN_BRACKET) return this.readList();
    // Redis accepts a point at the very end as a selector without a name.
    if (first != Char.POINT || (second != 0 && !isNameByte(second))) return this.readOperator();
    const name = ++this.at;
    while (isNameByte(this.byte())) this.at++;
    this.setString(name);
    return Token.Selector;
  }

  /** An exponent cannot have a sign. */
  private readNumber(): Token {
    const start = this.at++;
    for (
      let byte = this.byte();
      isDigit(byte) || byte == Char.POINT || (byte | 0x20) == Char.E;
      byte = this.byte()
    ) {
      if (this.at - start == MAX_NUMBER_BYTES) return Token.Invalid;
      this.at++;
    }
    if (readDouble(start, this.at) != this.at) return Token.Invalid;
    this.value.setNumber(parsedDouble);
    return Token.Literal;
  }

  /** A backslash keeps the next byte from ending the string, and stays in the value. */
  private readString(): Token {
    const quote = this.byte();
    const start = ++this.at;
    for (let byte = this.byte(); byte != quote; byte = this.byte()) {
      if (byte == 0) return Token.Invalid;
      this.at += byte == Char.BACKSLASH && this.byte(1) != 0 ? 2 : 1;
    }
    this.setString(start);
    this.at++;
    return Token.Literal;
  }

  private readList(): Token {
    const start = this.items;
    this.at++;
    for (let first = this.skipToByte(); first != Char.CLOSE_BRACKET; first = this.skipToByte()) {
      const isString = first == Char.QUOTE || first == Char.SINGLE_QUOTE;
      if (!isString && !isDigit(first) && first != Char.MINUS) return Token.Invalid;
      if ((isString ? this.readString() : this.readNumber()) == Token.Invalid) return Token.Invalid;
      this.itemCount++;
      if (start != 0) this.storeItem();
      if (this.skipToByte() != Char.CLOSE_BRACKET && !this.accept(",")) return Token.Invalid;
    }
    this.at++;
    this.value.type = Type.List;
    this.value.setText(start, <u32>((this.items - start) / offsetof<Value>()));
    return Token.Literal;
  }

  private storeItem(): void {
    memory.copy(this.items, changetype<usize>(this.value), offsetof<Value>());
    this.items += offsetof<Value>();
    const number = this.value.toNumber();
    if (this.value.type != Type.String || isNaN(number)) return;
    changetype<Value>(this.items).setNumber(number, Type.Converted);
    this.items += offsetof<Value>();
  }

  /** An operator needs no delimiter, as in `notnull`. `null` needs one, so that `(null)` is invalid. */
  private readOperator(): Token {
    if (this.accept("(")) return Token.Open;
    if (this.accept(")")) return Token.Close;
    if (this.accept("or") || this.accept("||")) return Token.Or;
    if (this.accept("and") || this.accept("&&")) return Token.And;
    if (this.accept("==")) return Token.Equal;
    if (this.accept("!=")) return Token.NotEqual;
    if (this.accept("<")) return this.accept("=") ? Token.LessOrEqual : Token.Less;
    if (this.accept(">")) return this.accept("=") ? Token.GreaterOrEqual : Token.Greater;
    if (this.accept("in")) return Token.In;
    if (this.accept("+")) return Token.Add;
    if (this.accept("-")) return Token.Subtract;
    if (this.accept("*")) return this.accept("*") ? Token.Power : Token.Multiply;
    if (this.accept("/")) return Token.Divide;
    if (this.accept("%")) return Token.Remainder;
    if (this.accept("not") || this.accept("!")) return Token.Not;
    this.value.type = Type.Null;
    if (this.accept("null") && !isOperatorByte(this.byte())) return Token.Literal;
    while (isOperatorByte(this.byte())) this.at++;
    return Token.Invalid;
  }

  private accept(word: string): bool {
    for (let i = 0; i < word.length; i++) if (this.byte(i) != word.charCodeAt(i)) return false;
    this.at += word.length;
    return true;
  }

  private setString(start: usize): void {
    this.value.type = Type.String;
    this.value.setText(start, <u32>(this.at - start));
  }

  /** Skips whitespace, and returns the next byte without consuming it. */
  private skipToByte(): u32 {
    this.at = skipSpaces(this.at, this.end);
    return this.byte();
  }

  private byte(offset: u32 = 0): u32 {
    return peek(this.at + offset, this.end);
  }
}

function isNameByte(byte: u32): bool {
  return isWordByte(byte) || byte == Char.MINUS;
}

function isOperatorByte(byte: u32): bool {
  for (let i = 0; i < OPERATOR_BYTES.length; i++) if (byte == OPERATOR_BYTES.charCodeAt(i)) return true;
  return isLetter(byte);
}
