// A table is a JSON array, even if it is empty, if its metatable has a true field `__is_cjson_array`.
import { lua_objlen, lua_pushvalue, lua_setmetatable } from "../../interpreter";
import { pop, push, Table, Type, Value } from "../values";

/** The pseudo-index of the running function's second upvalue, which is a read-only metatable with that field. */
const ARRAY_METATABLE: i32 = -10004;
/** Lua's limit for a chain of `__index` tables (MAXTAGLOOP). */
const MAX_INDEX_CHAIN: u32 = 100;

/** Marks the table on top of the stack. The stack must have a free slot. */
export function markAsArray(L: usize): void {
  lua_pushvalue(L, ARRAY_METATABLE);
  lua_setmetatable(L, -2);
}

/** Follows `__index` tables, but calls no `__index` function, because the encoder is not reentrant. */
export function isMarkedAsArray(table: Table): bool {
  let ancestor = changetype<Table>(table.metatable);
  for (let i: u32 = 0; i < MAX_INDEX_CHAIN; i++) {
    const mark = fieldOf(ancestor, "__is_cjson_array");
    if (mark != null) return mark.type != Type.Boolean || mark.content != 0;
    if (ancestor.metatable == 0) break;
    const inherited = fieldOf(changetype<Table>(ancestor.metatable), "__index");
    if (inherited == null || inherited.type != Type.Table) break;
    ancestor = inherited.table;
  }
  return false;
}

/** Returns `#table`. */
export function lengthOf(L: usize, table: Table): u32 {
  push(L, Type.Table).content = changetype<usize>(table);
  const length = lua_objlen(L, -1);
  pop(L, 1);
  return length;
}

/** Returns null for nil. A scan needs no Lua string for the name, and metatables are small. */
function fieldOf(table: Table, name: string): Value | null {
  for (let i: u32 = 0; i < table.nodeCount; i++) {
    const node = table.node(i);
    if (node.value.type != Type.Nil && isText(node.key, name)) return node.value;
  }
  return null;
}

function isText(value: Value, text: string): bool {
  if (value.type != Type.String || value.textLength != text.length) return false;
  for (let i = 0; i < text.length; i++) if (load<u8>(value.text + i) != text.charCodeAt(i)) return false;
  return true;
}
