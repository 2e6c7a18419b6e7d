// The functions of the Lua interpreter that the routines call. src/tooling/lua/link.ts finds an exported function by
// its name, and lists the indexes of the others. If a routine replaces a function, the import refers to the original.
export declare function runHostFunction(L: usize, index: u32): i32;
export declare function lua_isnumber(L: usize, index: i32): bool;
export declare function lua_tonumber(L: usize, index: i32): f64;
export declare function lua_pushnil(L: usize): void;
export declare function lua_pushnumber(L: usize, value: f64): void;
export declare function luaD_throw(L: usize, status: i32): void;
export declare function luaC_step(L: usize): void;
export declare function luaO_str2d(text: usize, result: usize): bool;
export declare function luaS_resize(L: usize, buckets: u32): void;
export declare function str_byte(L: usize): i32;
export declare function str_find(L: usize): i32;
export declare function str_match(L: usize): i32;
export declare function str_sub(L: usize): i32;
export declare function sprintf(output: usize, format: usize, args: usize): void;
export declare function malloc(size: usize): usize;
export declare function free(block: usize): void;
export declare function realloc(block: usize, size: usize): usize;

export declare function lua_checkstack(L: usize, slots: i32): bool;
export declare function lua_concat(L: usize, count: i32): void;
export declare function lua_createtable(L: usize, arraySize: i32, nodeCount: i32): void;
export declare function lua_error(L: usize): i32;
export declare function lua_insert(L: usize, index: i32): void;
export declare function lua_objlen(L: usize, index: i32): u32;
export declare function lua_pushlstring(L: usize, bytes: usize, length: usize): void;
export declare function lua_pushvalue(L: usize, index: i32): void;
export declare function lua_rawset(L: usize, index: i32): void;
export declare function lua_rawseti(L: usize, index: i32, key: i32): void;
export declare function lua_setmetatable(L: usize, index: i32): i32;
export declare function lua_settop(L: usize, index: i32): void;
export declare function lua_typename(L: usize, type: i32): usize;
export declare function luaH_get(table: usize, key: usize): usize;
export declare function luaL_argerror(L: usize, argument: i32, text: usize): i32;
export declare function luaL_checklstring(L: usize, argument: i32, length: usize): usize;
export declare function luaL_checknumber(L: usize, argument: i32): f64;
export declare function luaL_optnumber(L: usize, argument: i32, fallback: f64): f64;
export declare function luaL_where(L: usize, level: i32): void;
