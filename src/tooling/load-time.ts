// The build steps that shorten the time to load the library. Most of that time goes into parsing, so it grows
// with the amount of code, including code that never runs. `bun bench start` measures it.
import { readFileSync, writeFileSync } from "node:fs";

const escapeUnit = (unit: string): string => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`;

/** Returns `code` in ASCII. Throws if an escape would change the meaning, as it does in `String.raw`. */
export function escapeToAscii(code: string, file: string): string {
  const escaped = code.replace(/[\u0080-\uffff]/g, escapeUnit);
  const transpiler = new Bun.Transpiler({ loader: "js" });
  const [before, after] = [code, escaped].map((each) => transpiler.transformSync(each).split("\n"));
  const changed = before!.find((line, i) => line !== after![i]);
  if (changed !== undefined) throw new Error(`cannot bundle ${file}: write this line in ASCII:\n${changed}`);
  return escaped;
}

/** Rewrites a bundle so that V8 compiles it faster. Every statement stays on its line, for the source map. */
export function tuneForV8(file: string): void {
  // One character outside ASCII makes V8 decode and store the whole file with two bytes per character.
  const code = escapeToAscii(readFileSync(file, "utf8"), file);
  // The bundler wraps each module's initialization in an arrow function. V8 loads a plain function faster.
  writeFileSync(file, code.replace(/^(var \w+ = __esm\()\(\) => \{/gm, "$1function() {"));
}
