// Memory allocator for the Lua interpreter.
//
// The interpreter's own malloc is comparatively slow, because it searches for space and coalesces freed
// blocks. Lua passes the size of each block that it frees, so small blocks can use one simple free list per
// size instead. Freed small blocks are never returned to malloc.
//
// The allocator's state is a zeroed block of 140 bytes:
//   0 start, 4 end of the unused range of the most recent chunk | 8 + 4 * size class: head of a free list
// A free block's first word points to the next free block.
import { free, luaD_throw, malloc, realloc } from "./interpreter";
import { ALLOCATOR, GLOBAL, USED_BYTES } from "./layout";

/** Maximum size in bytes of a block that uses the free lists. Size classes are 16 bytes apart. */
const SMALL: usize = 512;
/** Bytes requested from malloc at a time for small blocks. */
const CHUNK: usize = 32768;
const REST_END: usize = 4;
const LISTS: usize = 8;
const LUA_ERRMEM = 4;

/** Replaces luaM_realloc_, which calls `reallocate` through the function table. */
export function resize(L: usize, block: usize, size: usize, wanted: usize): usize {
  const global = load<usize>(L, GLOBAL);
  const resized = inline.always(reallocate(load<usize>(global, ALLOCATOR), block, size, wanted));
  if (resized == 0 && wanted != 0) luaD_throw(L, LUA_ERRMEM);
  store<usize>(global, load<usize>(global, USED_BYTES) + wanted - size, USED_BYTES);
  return resized;
}

/**
 * The lua_Alloc function for lua_newstate: resizes `block` from `size` to `wanted` bytes. Returns 0 if the
 * block was freed (`wanted` is 0) or if out of memory.
 */
export function reallocate(state: usize, block: usize, size: usize, wanted: usize): usize {
  if (wanted == 0) {
    inline.always(release(state, block, size));
    return 0;
  }
  if (size > SMALL && wanted > SMALL) return realloc(block, wanted);
  const fresh = inline.always(allocate(state, wanted));
  if (block == 0) return fresh;
  if (fresh == 0) return wanted <= size ? block : 0; // Lua assumes that shrinking never fails
  memory.copy(fresh, block, min(size, wanted));
  release(state, block, size);
  return fresh;
}

function listOf(state: usize, size: usize): usize {
  return state + LISTS + (((size + 15) >> 4) << 2);
}

function allocate(state: usize, size: usize): usize {
  if (size > SMALL) return malloc(size);
  const list = listOf(state, size);
  const block = load<u32>(list);
  if (block == 0) return allocateFromChunk(state, (size + 15) & ~15);
  store<u32>(list, load<u32>(block));
  return block;
}

function allocateFromChunk(state: usize, size: usize): usize {
  let block = load<usize>(state);
  if (load<usize>(state, REST_END) - block < size) {
    block = malloc(CHUNK);
    if (block == 0) return 0;
    store<usize>(state, block + CHUNK, REST_END);
  }
  store<usize>(state, block + size);
  return block;
}

function release(state: usize, block: usize, size: usize): void {
  if (block == 0) return;
  if (size > SMALL) return free(block);
  const list = listOf(state, size);
  store<u32>(block, load<u32>(list));
  store<u32>(list, block);
}
