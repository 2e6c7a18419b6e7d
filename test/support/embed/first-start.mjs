// Loads both builds of the library and starts a plain server. Prints each slow runtime feature that this uses.
import { createRequire } from "node:module";

const SLOW_BUILTINS = ["crypto", "http", "https", "readline", "tls", "zlib"];

// The first `Intl` object of a process loads ICU data.
globalThis.Intl = new Proxy({}, { get: (_, name) => console.log(`Intl.${String(name)} was used`) });

const libraries = [
  await import("../../../dist/index.js"),
  createRequire(import.meta.url)("../../../dist/index.cjs"),
];
for (const { startServer } of libraries) await (await startServer()).stop();

const loaded = new Set(process.moduleLoadList);
if (!loaded.has("NativeModule net")) console.log("process.moduleLoadList has changed its format");
for (const name of SLOW_BUILTINS)
  if (loaded.has(`NativeModule ${name}`)) console.log(`node:${name} was loaded`);
