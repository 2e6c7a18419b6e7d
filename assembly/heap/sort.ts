// Sorts records in temporary heap memory.
import { mergeSort } from "../base/sort";
import { alloc, free } from "./heap";

/** Like `mergeSort`, but allocates the spare room. Returns false, and changes nothing, if out of memory. */
export function sortRecords<T>(records: usize, count: u32): bool {
  if (count < 2) return true;
  const spare = alloc(count * <u32>offsetof<T>());
  if (spare == 0) return false;
  mergeSort<T>(records, spare, count);
  free(spare);
  return true;
}
