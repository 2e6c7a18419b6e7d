// Reads the dashboard's page from build/ of a source checkout. A bundle embeds the page and replaces this module
// (see src/tooling/embedded-files.ts).
import { existsSync, readFileSync } from "node:fs";
import { checkout } from "../engine/wasm-files.ts";

/** The gzip-compressed contents of the page's files. */
export type PageFiles = Readonly<Record<"index.html" | "page.js" | "page.css" | "icon.svg", Uint8Array>>;

export const builtPageFile = (name: string): string => `${checkout}build/${name}.gz`;

function read(name: keyof PageFiles): Uint8Array {
  const file = builtPageFile(name);
  if (existsSync(file)) return readFileSync(file);
  throw new Error(`the dashboard page is not built: run "npm run prepare" in ${checkout}`);
}

/** Throws if the page is not built, as in a checkout that only Deno has prepared. */
export function readPageFiles(): PageFiles {
  return {
    "index.html": read("index.html"),
    "page.js": read("page.js"),
    "page.css": read("page.css"),
    "icon.svg": read("icon.svg"),
  };
}
