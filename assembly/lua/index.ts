// Routines that src/tooling/lua/link.ts links into the Lua interpreter. They may use static data and
// globals with constant initial values, but neither the function table nor managed objects.
//
// An export with the name of a function of the interpreter replaces that function.
export { reallocate, resize as luaM_realloc_ } from "./allocator";
export { callCommand, connectEngine, isInEngine } from "./calls";
export { decode as decodeJson } from "./codecs/json/decode";
export { encode as encodeJson } from "./codecs/json/encode";
export { pack } from "./codecs/msgpack/encode";
export { unpack, unpackLimit, unpackOne } from "./codecs/msgpack/unpack";
export { callHook, callHost } from "./host";
export {
  byte as str_byte,
  callToNumber,
  find as str_find,
  match as str_match,
  sub as str_sub,
} from "./library";
export { formatNumber as sprintf, parseNumber as luaO_str2d } from "./numbers";
export { intern as luaS_newlstr, storeString } from "./strings";
