// The Lua `cmsgpack` library: `pack`, `unpack`, `unpack_one` and `unpack_limit`.
import type { Pointer } from "../../lua/c-api.ts";
import { LuaError } from "../../lua/lua-error.ts";
import type { HostFunction, Lua } from "../../lua/lua.ts";
import { raiseArgumentError, toInt64 } from "../arguments.ts";
import type { Output } from "../output.ts";
import type { Values } from "../values.ts";
import { MsgpackDecoder } from "./decode.ts";
import { MsgpackEncoder } from "./encode.ts";

const MAX_INT = 0x7fffffff;

export const MSGPACK_METADATA = {
  _NAME: "cmsgpack",
  _VERSION: "lua-cmsgpack 0.4.0",
  _COPYRIGHT: "Copyright (C) 2012, Salvatore Sanfilippo",
  _DESCRIPTION: "MessagePack C implementation for Lua",
};

export function msgpackFunctions(lua: Lua, values: Values, output: Output): Record<string, HostFunction> {
  const { api } = lua;
  const encoder = new MsgpackEncoder(lua, values, output);
  const decoder = new MsgpackDecoder(lua, values);

  /**
   * Unpacks up to `limit` values, starting at `offset`. The first result is the next offset, or -1 at the end
   * of the input. If `limit` and `offset` are both 0, unpacks all values and returns no offset.
   */
  function unpackSome(L: Pointer, limit: bigint, offset: bigint): number {
    if (limit === 0n && offset === 0n) return unpackAll(L);
    const start = api.luaL_checklstring(L, 1, lua.lengthAt);
    const length = lua.u32[lua.lengthAt >>> 2]!;
    const offsetText = Number(BigInt.asIntN(32, offset));
    // Redis's lua_cmsgpack.c prints the input length instead of the limit in this message.
    if (offset < 0n || limit < 0n)
      throw new LuaError(`Invalid request to unpack with offset of ${offsetText} and limit of ${length}.`);
    if (offset > length)
      throw new LuaError(`Start offset ${offsetText} greater than input length ${length}.`);
    decoder.begin(L, start + Number(offset), length - Number(offset));
    const count = unpack(Number(limit));
    decoder.reserve("in function mp_unpack_full");
    api.lua_pushnumber(L, decoder.remainingBytes === 0 ? -1 : length - decoder.remainingBytes);
    api.lua_insert(L, 2);
    return count + 1;
  }

  function unpackAll(L: Pointer): number {
    const start = api.luaL_checklstring(L, 1, lua.lengthAt);
    decoder.begin(L, start, lua.u32[lua.lengthAt >>> 2]!);
    return unpack(MAX_INT);
  }

  function unpack(limit: number): number {
    let count = 0;
    for (; decoder.remainingBytes > 0 && count < limit; count++) decoder.decode();
    return count;
  }

  return {
    pack(L) {
      const count = values.argumentCount(L);
      if (count === 0) raiseArgumentError(lua, L, 0, "MessagePack pack needs input.");
      output.clear();
      for (let i = 1; i <= count; i++) encoder.encode(values.argument(L, i));
      output.push(L);
      return 1;
    },
    unpack: unpackAll,
    unpack_one(L) {
      const offset = toInt64(api.luaL_optnumber(L, 2, 0));
      api.lua_settop(L, 1);
      return unpackSome(L, 1n, offset);
    },
    unpack_limit(L) {
      const limit = toInt64(api.luaL_checknumber(L, 2));
      const offset = toInt64(api.luaL_optnumber(L, 3, 0));
      api.lua_settop(L, 1);
      return unpackSome(L, limit, offset);
    },
  };
}
