// Memory allocator for the Lua interpreter, compiled as a separate WebAssembly module that shares the
// interpreter's memory.
//
// The interpreter's own malloc is comparatively slow, because it searches for space and coalesces freed
// blocks. Lua passes the size of each block that it frees, so small blocks can use one simple free list per
// size instead. Freed small blocks are never returned to malloc.
import { free, malloc, realloc } from "./interpreter";

/** Maximum size in bytes of a block that uses the free lists. Size classes are 16 bytes apart. */
const SMALL: usize = 512;
/** Bytes requested from malloc at a time for small blocks. */
const CHUNK: usize = 32768;

/** Head of the free list for each size class. A free block's first word points to the next free block. */
const lists: usize = malloc(SMALL / 4 + 4);
memory.fill(lists, 0, SMALL / 4 + 4);
/** Unused range of the most recent chunk. */
let rest: usize = 0;
let restEnd: usize = 0;

/**
 * The lua_Alloc function for lua_newstate: resizes `block` from `size` to `wanted` bytes. Returns 0 if the
 * block was freed (`wanted` is 0) or if out of memory.
 */
export function reallocate(_: usize, block: usize, size: usize, wanted: usize): usize {
  if (wanted == 0) {
    release(block, size);
    return 0;
  }
  if (block == 0) return allocate(wanted);
  if (size > SMALL && wanted > SMALL) return realloc(block, wanted);
  const fresh = allocate(wanted);
  if (fresh == 0) return wanted <= size ? block : 0; // Lua assumes that shrinking never fails
  memory.copy(fresh, block, min(size, wanted));
  release(block, size);
  return fresh;
}

function listOf(size: usize): usize {
  return lists + (((size + 15) >> 4) << 2);
}

function allocate(size: usize): usize {
  if (size > SMALL) return malloc(size);
  const list = listOf(size);
  const block = load<u32>(list);
  if (block == 0) return allocateFromChunk((size + 15) & ~15);
  store<u32>(list, load<u32>(block));
  return block;
}

function allocateFromChunk(size: usize): usize {
  if (restEnd - rest < size) {
    const chunk = malloc(CHUNK);
    if (chunk == 0) return 0;
    rest = chunk;
    restEnd = chunk + CHUNK;
  }
  rest += size;
  return rest - size;
}

function release(block: usize, size: usize): void {
  if (block == 0) return;
  if (size > SMALL) return free(block);
  const list = listOf(size);
  store<u32>(block, load<u32>(list));
  store<u32>(list, block);
}
