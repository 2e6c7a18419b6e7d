// `cjson.decode`, with the same results, limits and error messages as in Redis. The decoder is iterative, so deep
// nesting cannot overflow the runtime's stack. Each unfinished table stays on Lua's stack, and so does the key of an
// unfinished field.
import { lua_checkstack, lua_createtable, luaL_checklstring } from "../../interpreter";
import { Message } from "../message";
import { appendElement, setField } from "../tables";
import { argument, argumentCount, STACK_SLOTS } from "../values";
import { markAsArray } from "./arraymark";
import { Options } from "./options";
import { Token, Tokens } from "./tokens";

/** By depth, the `index` of each table that contains an unfinished table. Each table occupies a stack slot. */
const OUTER_INDEXES: usize = memory.data(4 * STACK_SLOTS, 4);
/** The `index` of an object. */
const OBJECT: u32 = 0;

export function decode(L: usize): i32 {
  if (argumentCount(L) != 1) Message.begin("expected 1 argument").raiseForArgument(L, 1);
  const text = luaL_checklstring(L, 1, 0);
  const length = argument(L, 1).textLength;
  if (length >= 2 && (load<u8>(text) == 0 || load<u8>(text, 1) == 0))
    Message.begin("JSON parser does not support UTF-16 or UTF-32").raise(L);
  const options = Options.of(L);
  const tokens = Tokens.begin(L, text, length, options.decodeInvalidNumbers != 0);
  readDocument(tokens, options);
  const last = tokens.next();
  if (last != Token.End) tokens.raiseUnexpected("the end", last);
  return 1;
}

/** Pushes the first value of the input. Each iteration starts with the first token of a value. */
function readDocument(tokens: Tokens, options: Options): void {
  let depth = 0;
  let index = OBJECT; // the index of the current element in the innermost table
  let token = tokens.next();
  while (true) {
    if (token == Token.ObjectBegin || token == Token.ArrayBegin) {
      const isObject = token == Token.ObjectBegin;
      pushTable(tokens, isObject, depth + 1, options.decodeMaxDepth);
      if (!isObject && options.decodeMarksArrays != 0) markAsArray(tokens.L);
      token = tokens.next();
      if (token != (isObject ? Token.ObjectEnd : Token.ArrayEnd)) {
        store<u32>(OUTER_INDEXES + 4 * depth++, index);
        index = isObject ? OBJECT : 1;
        if (isObject) token = readKey(tokens, token);
        continue;
      }
    } else if (token > Token.Null) tokens.raiseUnexpected("value", token);
    // The value is complete. It may be the last one of several nested tables.
    while (depth > 0 && storeValue(tokens, index)) index = load<u32>(OUTER_INDEXES + 4 * --depth);
    if (depth == 0) return;
    token = tokens.next();
    if (index == OBJECT) token = readKey(tokens, token);
    else index++;
  }
}

function pushTable(tokens: Tokens, isObject: bool, depth: i32, maxDepth: i32): void {
  if (depth > maxDepth || !lua_checkstack(tokens.L, isObject ? 3 : 2)) {
    const message = Message.begin("Found too many nested data structures (").integer(depth);
    message.text(") at character ").integer(tokens.consumedBytes).raise(tokens.L);
  }
  // Reserving space for an object's fields would change the order of `pairs`.
  lua_createtable(tokens.L, 0, 0);
}

/** Checks that `token` is a key, and consumes the colon. Returns the first token of the field's value. */
function readKey(tokens: Tokens, token: Token): Token {
  if (token != Token.String) tokens.raiseUnexpected("object key string", token);
  const colon = tokens.skip(Token.Colon) ? Token.Colon : tokens.next();
  if (colon != Token.Colon) tokens.raiseUnexpected("colon", colon);
  return tokens.next();
}

/** Moves the value on top of the stack into its table, and consumes the next token. Returns true if the table ends. */
function storeValue(tokens: Tokens, index: u32): bool {
  const isObject = index == OBJECT;
  if (isObject) setField(tokens.L);
  else appendElement(tokens.L, 2, index);
  const token = tokens.skip(Token.Comma) ? Token.Comma : tokens.next();
  if (token == Token.Comma) return false;
  if (token != (isObject ? Token.ObjectEnd : Token.ArrayEnd))
    tokens.raiseUnexpected(isObject ? "comma or object end" : "comma or array end", token);
  return true;
}
