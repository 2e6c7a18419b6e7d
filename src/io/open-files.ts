// Reads and raises the limit on open file descriptors (RLIMIT_NOFILE), which includes sockets.
import { readFileSync } from "node:fs";
import { libc } from "./native.ts";

/** Value of RLIMIT_NOFILE on each platform. */
const RESOURCE: Readonly<Record<string, number>> = { linux: 7, darwin: 8 };

/**
 * Raises the open file limit to `wanted`, or to the highest value that the system allows. Never lowers the
 * hard limit.
 * @returns the old and the new limit, or undefined if the limit cannot be determined
 */
export function allowOpenFiles(
  wanted: number,
): { readonly before: number; readonly now: number } | undefined {
  const resource = RESOURCE[process.platform];
  if (libc === undefined || resource === undefined) return readCurrentLimit();
  const { getrlimit, setrlimit } = libc;
  const pair = new BigUint64Array(2); // soft and hard limit
  if (getrlimit(resource, pair) !== 0) return undefined;
  const [soft = 0n, hard = 0n] = pair;
  const grants = (count: bigint): boolean =>
    setrlimit(resource, BigUint64Array.of(count, count > hard ? count : hard)) === 0;
  let granted = soft;
  let refused = BigInt(wanted);
  if (refused <= granted) return { before: Number(soft), now: Number(soft) };
  if (grants(refused)) return { before: Number(soft), now: wanted };
  while (refused - granted > 1n) {
    const middle = (granted + refused) / 2n;
    if (grants(middle)) granted = middle;
    else refused = middle;
  }
  return { before: Number(soft), now: Number(granted) };
}

/**
 * Reads the current limit on a runtime without FFI (access to libc). The limit cannot be raised there, but
 * Node already raises it as far as possible at startup.
 */
function readCurrentLimit(): { readonly before: number; readonly now: number } | undefined {
  try {
    const soft = /^Max open files\s+(\d+)/m.exec(readFileSync("/proc/self/limits", "utf8"))?.[1];
    return soft === undefined ? undefined : { before: Number(soft), now: Number(soft) };
  } catch {
    return undefined; // a system without /proc
  }
}
