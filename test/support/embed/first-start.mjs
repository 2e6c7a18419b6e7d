// Loads both builds of the library and starts a plain server. Prints each slow runtime feature that this uses.
import { createRequire, syncBuiltinESMExports } from "node:module";
import vm from "node:vm";

const SLOW_BUILTINS = ["crypto", "http", "https", "readline", "tls", "zlib"];

// The first `Intl` object of a process loads ICU data.
globalThis.Intl = new Proxy({}, { get: (_, name) => console.log(`Intl.${String(name)} was used`) });

const { runInThisContext } = vm;
const compiled = [];
vm.runInThisContext = (code, options) => {
  if (options?.filename.includes("/on-demand.")) compiled.push(code.match(/^\/\/ .*/gm));
  return runInThisContext(code, options);
};
syncBuiltinESMExports();

const libraries = [
  await import("../../../dist/index.js"),
  createRequire(import.meta.url)("../../../dist/index.cjs"),
];
for (const { startServer } of libraries) await (await startServer()).stop();

const loaded = new Set(process.moduleLoadList);
if (!loaded.has("NativeModule net")) console.log("process.moduleLoadList has changed its format");
for (const name of SLOW_BUILTINS)
  if (loaded.has(`NativeModule ${name}`)) console.log(`node:${name} was loaded`);
for (const modules of compiled) console.log(`an on-demand chunk was compiled: ${modules}`);

for (const { startServer } of libraries) {
  const server = await startServer();
  compiled.length = 0;
  await server.command("EVAL", "return 1", 0);
  if (compiled.length === 0) console.log("Lua was not compiled on demand");
  await server.stop();
}
