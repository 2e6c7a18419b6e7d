// Reports arguments and directives that the library ignores.
import { printWarning } from "../../io/process.ts";

const printed = new Set<string>();

/** Prints each distinct warning once, because a test suite repeats the same call for every test. */
export function warn(message: string): void {
  if (printed.has(message)) return;
  printed.add(message);
  printWarning(message);
}
