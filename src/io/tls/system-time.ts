// The clock for certificate validity.
import { builtin } from "../runtime.ts";

let read: (() => number) | undefined;

/**
 * Returns the system's time in Unix milliseconds, which is the time that TLS libraries use. The clock is read
 * in another realm, so neither fake timers nor `advance` affect it.
 */
export function systemTimeMs(): number {
  read ??= builtin("node:vm").runInNewContext("() => Date.now()") as () => number;
  return read();
}
