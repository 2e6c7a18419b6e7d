// `cmsgpack.unpack`, `unpack_one` and `unpack_limit`.
import * as C from "../../interpreter";
import { Message } from "../message";
import { argument } from "../values";
import { Decoder } from "./decode";
import { INT64_LIMIT } from "./format";

export function unpack(L: usize): i32 {
  const bytes = C.luaL_checklstring(L, 1, 0);
  return pushValues(Decoder.begin(L, bytes, argument(L, 1).textLength), i64.MAX_VALUE);
}

export function unpackOne(L: usize): i32 {
  return unpackRange(L, 1, toInteger(C.luaL_optnumber(L, 2, 0)));
}

export function unpackLimit(L: usize): i32 {
  const limit = toInteger(C.luaL_checknumber(L, 2));
  return unpackRange(L, limit, toInteger(C.luaL_optnumber(L, 3, 0)));
}

/**
 * Unpacks up to `limit` values, starting at `offset`. The first result is the next offset, or -1 at the end of the input.
 * If `limit` and `offset` are both 0, unpacks all values and returns no offset.
 */
function unpackRange(L: usize, limit: i64, offset: i64): i32 {
  C.lua_settop(L, 1);
  if (limit == 0 && offset == 0) return unpack(L);
  const bytes = C.luaL_checklstring(L, 1, 0);
  const length = argument(L, 1).textLength;
  if (offset < 0 || limit < 0) {
    const message = Message.begin("Invalid request to unpack with offset of ").integer(<i32>offset);
    message.text(" and limit of ").integer(length).text(".").raise(L); // Redis prints the length, not the limit
  }
  if (offset > <i64>length) {
    const message = Message.begin("Start offset ").integer(<i32>offset);
    message.text(" greater than input length ").integer(length).text(".").raise(L);
  }
  const decoder = Decoder.begin(L, bytes + <usize>offset, length - <u32>offset);
  const count = pushValues(decoder, limit);
  decoder.reserveSlot("in function mp_unpack_full");
  C.lua_pushnumber(L, decoder.remainingBytes == 0 ? -1 : <f64>(length - decoder.remainingBytes));
  C.lua_insert(L, 2);
  return count + 1;
}

function pushValues(decoder: Decoder, limit: i64): i32 {
  let count = 0;
  for (; decoder.remainingBytes > 0 && count < limit; count++) decoder.decode();
  return count;
}

/** Truncates like a C cast on x86-64, where NaN and a number that is out of range become INT64_MIN. */
function toInteger(value: f64): i64 {
  return abs(value) < INT64_LIMIT ? <i64>value : i64.MIN_VALUE;
}
