// Locates the WebAssembly files: the engine builds and the Lua interpreter, in build/ of a source checkout.
// A bundle embeds the release engine and Lua, and replaces this module (see src/tooling/embedded-files.ts).
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";

/** Root of the source checkout, where the engines are built; undefined in a bundle. */
export const checkout: string | undefined = fileURLToPath(new URL("../..", import.meta.url));

/**
 * Returns the path of a module.
 * @param name an engine build such as `engine`, or `lua` for the script interpreter
 */
export function moduleFile(name: string): string {
  return `${checkout}build/${name}.wasm`;
}

/** Reads a module. Throws the system error if that fails. */
export function readModule(name: string): Uint8Array<ArrayBuffer> {
  return new Uint8Array(readFileSync(moduleFile(name)));
}
