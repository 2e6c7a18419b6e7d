// `redis.call` and `redis.pcall`. A command of the engine runs without JavaScript where the engine accepts it
// (assembly/calls). Every other call goes to the closure's host function.
//
// The engine is another WebAssembly instance with a memory of its own. Its functions are in the interpreter's function
// table, and bytes cross in their parameters and results.
import { LEFT_TO_HOST, MAX_DIRECT_REPLY_BYTES, SHALLOW_C_CALLS } from "../abi";
import { argument, argumentCount, fromTop, push, pushString, Type, Value } from "./codecs/values";
import { callHost } from "./host";
import * as C from "./interpreter";
import * as At from "./layout";
import { storeString } from "./strings";

/** The order of the engine's functions in the table: see `ENGINE_FUNCTIONS` in src/scripting/redis-api.ts. */
const BEGIN: u32 = 0;
const ADD_STRING: u32 = 1;
const CONTINUE_STRING: u32 = 2;
const ADD_NUMBER: u32 = 3;
const RUN: u32 = 4;
const READ_REPLY: u32 = 5;

const REPLY: usize = memory.data(MAX_DIRECT_REPLY_BYTES + 16, 16);
const OK: usize = memory.data<u8>([0x6f, 0x6b]);
const MINUS: u32 = 45;
const CR: u32 = 13;

/** The table index of the engine's first function. */
let engine: u32 = 0;
/** See `Lua.isInServer`. */
let isRunning = false;
/** The address of the next byte of the reply. */
let cursor: usize = 0;

export function connectEngine(firstIndex: u32): void {
  engine = firstIndex;
}

export function isInEngine(): bool {
  return isRunning;
}

/** The C function of both closures. */
export function callCommand(L: usize): i32 {
  if (<i32>load<u16>(L, At.C_CALLS) > SHALLOW_C_CALLS || !sendArguments(L)) return callHost(L);
  isRunning = true;
  const replyBytes = call_indirect<i32>(engine + RUN);
  isRunning = false;
  if (replyBytes == LEFT_TO_HOST) return callHost(L);
  for (let at = 0; at < replyBytes; at += 16)
    v128.store(REPLY + at, call_indirect<v128>(engine + READ_REPLY, at));
  cursor = REPLY;
  pushReply(L);
  return 1;
}

/** Reads up to 32 bytes past the end of a string. That is safe, because malloc keeps a footer after its last block. */
function sendArguments(L: usize): bool {
  const argc = argumentCount(L);
  const name = argument(L, 1);
  if (argc == 0 || name.type != Type.String) return false;
  if (!call_indirect<bool>(engine + BEGIN, argc, name.textLength, v128.load(name.text))) return false;
  for (let index: u32 = 2; index <= argc; index++) if (!sendValue(argument(L, index))) return false;
  return true;
}

function sendValue(value: Value): bool {
  if (value.type == Type.Number) return call_indirect<bool>(engine + ADD_NUMBER, value.number);
  if (value.type != Type.String) return false;
  const text = value.text;
  const length = value.textLength;
  if (!call_indirect<bool>(engine + ADD_STRING, length, v128.load(text), v128.load(text, 16))) return false;
  for (let at: u32 = 32; at < length; at += 32)
    call_indirect<void>(engine + CONTINUE_STRING, at, v128.load(text + at), v128.load(text + at, 16));
  return true;
}

/** Converts a RESP2 reply without errors, as src/scripting/values/reply-values.ts does. */
function pushReply(L: usize): void {
  const type = load<u8>(cursor++);
  if (type == 0x2b) return pushStatus(L);
  const number = readInteger();
  if (type == 0x3a) push(L, Type.Number).number = <f64>number;
  else if (number < 0) push(L, Type.Boolean).content = 0;
  else if (type == 0x2a) pushArray(L, <u32>number);
  else pushString(L, takeBytes(<u32>number), <u32>number);
}

function pushArray(L: usize, count: u32): void {
  C.lua_createtable(L, count, 0);
  const table = fromTop(L, 1).content;
  for (let i: u32 = 0; i < count; i++) {
    if (load<u8>(cursor) == 0x24 && load<u8>(cursor, 1) != MINUS) {
      cursor++;
      const length = <u32>readInteger();
      storeString(L, table, i, takeBytes(length), length);
    } else {
      pushReply(L);
      C.lua_rawseti(L, -2, i + 1);
    }
  }
}

function pushStatus(L: usize): void {
  let length: u32 = 0;
  while (load<u8>(cursor + length) != CR) length++;
  C.lua_createtable(L, 0, 1);
  pushString(L, OK, 2);
  pushString(L, takeBytes(length), length);
  C.lua_rawset(L, -3);
}

/** Returns the address of the next bytes, and skips them and their CRLF. */
function takeBytes(length: u32): usize {
  const bytes = cursor;
  cursor += length + 2;
  return bytes;
}

function readInteger(): i64 {
  const isNegative = load<u8>(cursor) == MINUS;
  let at = cursor + <usize>isNegative;
  let value: i64 = 0;
  for (; load<u8>(at) != CR; at++) value = value * 10 + (load<u8>(at) - 48);
  cursor = at + 2;
  return isNegative ? -value : value;
}
