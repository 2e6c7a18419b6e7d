// A stable merge sort for records of a fixed size.

/**
 * Sorts `count` records. `T` is an `@unmanaged` class with a method `isAfter(other: T): bool`.
 * @param spare room for another `count` records
 */
export function mergeSort<T>(records: usize, spare: usize, count: u32): void {
  const bytes = count * offsetof<T>();
  let from = records;
  let to = spare;
  for (let run = offsetof<T>(); run < bytes; run <<= 1) {
    for (let low: usize = 0; low < bytes; low += 2 * run)
      mergeRuns<T>(from + low, from + min(low + run, bytes), from + min(low + 2 * run, bytes), to + low);
    const merged = to;
    to = from;
    from = merged;
  }
  if (from != records) memory.copy(records, from, bytes);
}

function mergeRuns<T>(start: usize, middle: usize, end: usize, to: usize): void {
  let left = start;
  let right = middle;
  for (; left < middle && right < end; to += offsetof<T>()) {
    const takesRight = changetype<T>(left).isAfter(changetype<T>(right));
    memory.copy(to, takesRight ? right : left, offsetof<T>());
    if (takesRight) right += offsetof<T>();
    else left += offsetof<T>();
  }
  memory.copy(to, left < middle ? left : right, middle - left + (end - right));
}
