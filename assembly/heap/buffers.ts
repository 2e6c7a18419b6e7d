// Allocates buffers: blocks that hold requests, replies or RDB output instead of data. A buffer may use the whole
// reserve (reserve.ts), whatever command is running. Free it like any block.
import { STATE_WRITE_KIND, WRITE_NONE } from "../abi";
import { basicSize } from "./classes";
import { NewAddress, alloc, resize } from "./heap";
import { KIND, LARGE, Page } from "./pages";
import { BUFFER_WEIGHT, setWeight } from "./reserve";

/** Like `alloc`. */
export function allocBuffer(size: u32): usize {
  return acquire(0, 0, size);
}

/** Like `resize`. Allocates a new buffer if `ptr` is 0. */
export function resizeBuffer(ptr: usize, keep: u32, size: u32): NewAddress {
  return acquire(ptr, keep, size);
}

function acquire(ptr: usize, keep: u32, size: u32): usize {
  const kind = load<u32>(STATE_WRITE_KIND);
  store<u32>(STATE_WRITE_KIND, WRITE_NONE);
  const buffer = ptr == 0 ? alloc(basicSize(size)) : resize(ptr, keep, basicSize(size));
  store<u32>(STATE_WRITE_KIND, kind);
  const page = Page.of(buffer);
  if (buffer != 0 && load<u8>(Page.record(page), KIND) == LARGE) setWeight(page, BUFFER_WEIGHT);
  return buffer;
}
