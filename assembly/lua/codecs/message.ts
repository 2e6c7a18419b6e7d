// Composes and raises Lua errors:
//
//   Message.begin("Start offset ").integer(offset).raise(L);
//
// Raising an error does not return: it unwinds to the enclosing protected call.
import { render } from "../../base/integers";
import {
  lua_concat,
  lua_error,
  lua_pushlstring,
  lua_typename,
  luaL_argerror,
  luaL_where,
} from "../interpreter";

/** Messages consist of constants and integers, and are far shorter. */
const MAX_BYTES = 256;
const CURRENT: usize = memory.data(4 + MAX_BYTES, 4);

/** | length u32 | text | */
@unmanaged
export class Message {
  private length: u32;

  /** Starts a message, and discards the previous one. */
  static begin(text: string): Message {
    const message = changetype<Message>(CURRENT);
    message.length = 0;
    return message.text(text);
  }

  /** Appends ASCII text. */
  text(text: string): Message {
    for (let i = 0; i < text.length; i++) store<u8>(this.start() + this.length++, text.charCodeAt(i));
    return this;
  }

  integer(value: i64): Message {
    this.length += render(value, this.start() + this.length);
    return this;
  }

  typeName(L: usize, type: i32): Message {
    for (let at = lua_typename(L, type); load<u8>(at) != 0; at++)
      store<u8>(this.start() + this.length++, load<u8>(at));
    return this;
  }

  /** Raises the message after the caller's location, such as "user_script:1: ". */
  raise(L: usize): void {
    luaL_where(L, 1);
    lua_pushlstring(L, this.start(), this.length);
    lua_concat(L, 2);
    lua_error(L);
  }

  raiseWithoutLocation(L: usize): void {
    lua_pushlstring(L, this.start(), this.length);
    lua_error(L);
  }

  /** Raises "bad argument #n to 'function' (message)". */
  raiseForArgument(L: usize, argument: i32): void {
    store<u8>(this.start() + this.length, 0);
    luaL_argerror(L, argument, this.start());
  }

  private start(): usize {
    return changetype<usize>(this) + offsetof<Message>();
  }
}
