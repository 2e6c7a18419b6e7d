// Loads re2js on first use. A command cannot wait for a dynamic import, so the load is synchronous. A bundle
// embeds the package, and replaces this module (see src/tooling/embedded-files.ts).
import { createRequire } from "node:module";

export type Library = typeof import("re2js");

export const loadLibrary = (): Library => createRequire(import.meta.url)("re2js") as Library;
