// Consistency checks for the allocator (heap/heap.ts): slabs and their free lists, runs of consecutive pages,
// and block addresses. A slab is a page, or a few, divided into blocks of one size.
import { CLASS_CAPACITY, CLASS_SIZE } from "../heap/classes";
import { CARVED, CLASS_SLAB, USED } from "../heap/heap";
import { CLASS, FIRST, FREE, KIND, LARGE, NEXT, PAGE, PREV, Page, SLAB, freePageCount } from "../heap/pages";
import { Quarantine } from "../heap/quarantine";

/** Maximum number of slabs and page runs to check, to limit the time taken. */
const MAX_CHECKED_SPANS: u32 = 16384;

/** Asserts that `ptr` is the start of a heap block, which may be allocated or freed. */
export function assertBlock(ptr: usize): void {
  const page = Page.headOf(ptr);
  assert(page >= Page.first() && page < Page.end(), "a pointer is outside the heap");
  const record = Page.record(page);
  const offset = <u32>(ptr - Page.start(page));
  if (load<u8>(record, KIND) == LARGE) {
    assert(offset == 0, "a pointer is in the middle of a large block");
    return;
  }
  assert(load<u8>(record, KIND) == SLAB, "a pointer is in a page that contains no blocks");
  const size = load<u32>(CLASS_SIZE + ((<u32>load<u8>(record, CLASS)) << 2));
  assert(
    offset % size == 0 && offset < size * load<u16>(record, CARVED),
    "a pointer is not the start of a block in its slab",
  );
}

/** Checks the heap's pages, up to MAX_CHECKED_SPANS slabs and runs. */
export function checkHeap(): void {
  let free: u32 = 0;
  let checked: u32 = 0;
  for (let page = Page.first(); page < Page.end(); page += Page.span(page)) {
    if (++checked > MAX_CHECKED_SPANS) return;
    const record = Page.record(page);
    const kind = load<u8>(record, KIND);
    if (kind == SLAB) {
      checkSlab(page, record);
      continue;
    }
    const length = load<u32>(record, FIRST);
    assert(
      length != 0 && page + length <= Page.end(),
      "a page run is empty or extends past the end of memory",
    );
    if (kind == FREE) {
      free += length;
      const last = Page.record(page + length - 1);
      assert(
        load<u8>(last, KIND) == FREE && load<u32>(last, FIRST) == length,
        "the first and last page of a free run disagree",
      );
    } else {
      assert(kind == LARGE, "a page has an invalid kind");
    }
  }
  assert(free == freePageCount(), "the free page count is wrong");
}

function checkSlab(page: u32, record: usize): void {
  const index = (<u32>load<u8>(record, CLASS)) << 2;
  const size = load<u32>(CLASS_SIZE + index);
  const bump = size * load<u16>(record, CARVED);
  assert(bump <= Page.span(page) * PAGE, "a slab has more blocks than fit in its pages");
  const carved = bump / size;
  let freed: u32 = 0;
  for (let block: usize = load<u32>(record, FIRST); block != 0; block = load<u32>(block)) {
    const offset = <u32>(block - Page.start(page));
    assert(
      Page.headOf(block) == page && offset % size == 0 && offset < bump,
      "a slab's free list contains an invalid address",
    );
    freed++;
    assert(freed <= carved, "a slab's free list contains a cycle");
  }
  const used = <u32>load<u16>(record, USED);
  assert(used == carved - freed, "a slab's count of used blocks is wrong");
  if (Quarantine.has(Page.start(page))) return;
  const isListed =
    load<u32>(CLASS_SLAB + index) == page ||
    <u32>load<u16>(record, PREV) != 0 ||
    <u32>load<u16>(record, NEXT) != 0;
  const isFull = used == load<u32>(CLASS_CAPACITY + index);
  assert(isFull != isListed, "a slab with free space is not in its class's list, or a full slab is");
}
