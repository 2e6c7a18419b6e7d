// Returns unused memory pages to the operating system with madvise. WebAssembly memory cannot shrink, so this
// is the way to reduce its resident size. The pages stay mapped and can be used again. Requires FFI.
import { addressOf, essentialLibc } from "../native.ts";
import { areTricksEnabled } from "../runtime-tricks.ts";

/** The madvise constant: MADV_DONTNEED on Linux, MADV_FREE on macOS. */
const ADVICE: Readonly<Record<string, number>> = { linux: 4, darwin: 5 };
/** Assumed page size. On a system with larger pages, madvise rejects the unaligned range. */
const SYSTEM_PAGE = process.platform === "darwin" && process.arch === "arm64" ? 16384 : 4096;

let isPossible = areTricksEnabled && process.platform in ADVICE;

/**
 * Releases the physical memory of a range of `bytes`. The content of the range is undefined afterwards.
 * @returns false if this is unsupported, in which case later calls fail too
 */
export function releasePages(bytes: Uint8Array, from: number, length: number): boolean {
  const libc = isPossible ? essentialLibc() : undefined;
  if (libc === undefined) return false;
  const base = addressOf(bytes);
  const start = Math.ceil((base + from) / SYSTEM_PAGE) * SYSTEM_PAGE;
  const end = Math.floor((base + from + length) / SYSTEM_PAGE) * SYSTEM_PAGE;
  if (start >= end) return true;
  isPossible = libc.madvise(start, end - start, ADVICE[process.platform]!) === 0;
  return isPossible;
}
