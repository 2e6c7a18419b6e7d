// The fields of Lua 5.1's structs that the routines use, as byte offsets in a 32-bit build.
//
//   lua_State     8 top of the stack | 12 first argument | 16 global state | 20 current call | 52 nested C calls
//   CallInfo      8 end of the reserved stack slots
//   global_State  0 string buckets | 4 string count | 8 bucket count | 16 allocator state | 20 current white
//                 40 objects to mark again | 64 collection threshold | 68 bytes in use
//   TString       0 next in bucket | 4 type | 5 colour | 6 reserved word | 8 hash | 12 length | 16 bytes, NUL
//   Table         5 colour | 12 array part | 24 next to mark
//   CClosure      7 upvalue count | 24 upvalues
//   Node          0 value | 16 key | 28 next in collision chain
//   Udata         24 block
//   TValue        0 content | 8 type
//
// codecs/values.ts has overlays for TValue, Node and Table.

export const TOP: usize = 8;
export const BASE: usize = 12;
export const GLOBAL: usize = 16;
export const CALL: usize = 20;
export const C_CALLS: usize = 52;

export const CALL_LIMIT: usize = 8;

export const BUCKETS: usize = 0;
export const STRING_COUNT: usize = 4;
export const BUCKET_COUNT: usize = 8;
export const ALLOCATOR: usize = 16;
export const CURRENT_WHITE: usize = 20;
export const MARK_AGAIN: usize = 40;
export const THRESHOLD_BYTES: usize = 64;
export const USED_BYTES: usize = 68;

export const TYPE: usize = 4;
export const COLOUR: usize = 5;
export const HASH: usize = 8;
export const LENGTH: usize = 12;
export const TEXT: usize = 16;

export const ARRAY: usize = 12;
export const NEXT_TO_MARK: usize = 24;

export const UPVALUE_COUNT: usize = 7;
export const UPVALUES: usize = 24;

export const USERDATA_BLOCK: usize = 24;

export const NEXT_NODE: usize = 28;
export const NODE_BYTES: usize = 32;
export const VALUE_BYTES: usize = 16;
export const VALUE_TYPE: usize = 8;
