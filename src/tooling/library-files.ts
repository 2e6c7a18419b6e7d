// Writes the library's files in dist/. The ES module and the CommonJS entry share all other files.
// - index.js, index.cjs: pass the built-in modules to the loader, and export the API.
// - bundled.js: index.js for bundlers, some of which do not accept CommonJS.
// - loader.cjs: loader/loader.ts, with the layout of this build.
// - core.HASH.cjs: the chunks that importing the library and starting a server run.
// - on-demand.HASH.cjs: the other chunks.
// - assets.HASH.cjs: the WebAssembly modules and other embedded files.
// The last three store their values in a global array, so that they are valid in both module formats.
// Their names change with the build, because Deno's code cache identifies a large script by its path and length.
import { readFileSync, writeFileSync } from "node:fs";
import { basename } from "node:path";
import { fileURLToPath } from "node:url";
import { decode, encode, type SourceMapSegment } from "@jridgewell/sourcemap-codec";
import { Chunk } from "./chunks.ts";
import { escapeToAscii } from "./load-time.ts";
import type { ChunkIndex, Layout } from "./loader/loader.ts";

const API = fileURLToPath(new URL("../embed/index.ts", import.meta.url));
const LOADER = fileURLToPath(new URL("loader/loader.ts", import.meta.url));
const SERVER_MODULE = "\n// src/embed/start.ts\n";
const LOADER_BUILTINS = ["node:fs", "node:path", "node:vm"];
/** These modules export a function. ncc and older webpack leave their namespace objects empty. */
const FUNCTION_MODULE = /^node:(assert|events|module|stream)$/;

interface Part {
  readonly chunk: Chunk;
  readonly code: string;
  readonly mapFile: string;
}

/** Resolves to the code with which another bundle in the folder reads the assets. */
export async function writeLibraryFiles(
  folder: string,
  build: Bun.BuildOutput,
  assets: string,
): Promise<string> {
  const files = build.outputs.filter(({ kind }) => kind !== "sourcemap").map(({ path }) => path);
  const chunks = files.map((file, id) => new Chunk(id, escapeToAscii(readFileSync(file, "utf8"), file)));
  const chunkAt = (path: string): Chunk => {
    const chunk = chunks[files.findIndex((file) => `./${basename(file)}` === path)];
    if (chunk === undefined) throw new Error(`cannot bundle the import of ${path}: it is not a source file`);
    return chunk;
  };
  const parts = chunks.map((chunk) => ({
    chunk,
    code: chunk.toFunction(chunkAt),
    mapFile: `${files[chunk.id]}.map`,
  }));
  const importsOf = (chunk: Chunk): string[] => chunk.imports.map(({ source }) => source.value);
  const entry = chunkAt("./library.js");
  const server = parts.find(({ code }) => code.includes(SERVER_MODULE))!.chunk;
  const core = new Set([entry, server]);
  for (const chunk of core)
    for (const path of importsOf(chunk)) if (path.startsWith(".")) core.add(chunkAt(path));

  const hash = Bun.hash(parts.map(({ code }) => code).join() + assets).toString(16);
  const values = `globalThis[Symbol.for("slotmesh.${hash}")]`;
  const names = [`core.${hash}.cjs`, `on-demand.${hash}.cjs`, `assets.${hash}.cjs`] as const;
  const headers = names.map((_, i) => `(${values} ??= [])[${i}] = `);
  // V8 compiles a function in parentheses at once, instead of parsing it again at its first call.
  const eager = parts.filter(({ chunk }) => core.has(chunk));
  for (const part of eager) part.code = `(${part.code})`;
  const coreIndex = writeChunks(`${folder}/${names[0]}`, headers[0]!, eager);
  const onDemandIndex = writeChunks(
    `${folder}/${names[1]}`,
    headers[1]!,
    parts.filter(({ chunk }) => !core.has(chunk)),
  );
  writeFileSync(`${folder}/${names[2]}`, `${headers[2]}"${assets}";\n`);
  const builtins = chunks.flatMap(importsOf).filter((path) => !path.startsWith("."));
  const layout = {
    names,
    headers,
    entry: entry.id,
    server: server.id,
    core: coreIndex,
    onDemand: onDemandIndex,
  };
  await writeEntries(folder, [...new Set([...LOADER_BUILTINS, ...builtins])], layout, values);
  return `import "./${names[2]}"; const $loader = { asset: (start, end) => ${values}[2].slice(start, end) };`;
}

/** Writes a module that exports the chunks by ID, and its source map. Returns the positions of the chunks. */
function writeChunks(file: string, header: string, parts: readonly Part[]): ChunkIndex {
  const ranges: Record<number, [number, number, number]> = {};
  const sources: string[] = [];
  const lines: SourceMapSegment[][] = [[]];
  let text = `${header}({\n`;
  for (const { chunk, code, mapFile } of parts) {
    text += `${chunk.id}: `;
    ranges[chunk.id] = [text.length, text.length + code.length, lines.length];
    text += `${code},\n`;
    const map = JSON.parse(readFileSync(mapFile, "utf8")) as { sources: string[]; mappings: string };
    const mapped = decode(map.mappings);
    for (const segment of mapped.flat()) if (segment.length !== 1) segment[1] += sources.length;
    sources.push(...map.sources);
    // The function's first line precedes the chunk's code.
    for (const i of code.split("\n").keys()) lines.push(mapped[i - 1] ?? []);
  }
  text += `});\n//# sourceMappingURL=${basename(file)}.map\n`;
  writeFileSync(file, text);
  writeFileSync(`${file}.map`, JSON.stringify({ version: 3, sources, names: [], mappings: encode(lines) }));
  return { ranges, sizeBytes: text.length };
}

async function writeEntries(
  folder: string,
  builtins: string[],
  layout: Layout,
  values: string,
): Promise<void> {
  const { outputs } = await Bun.build({ entrypoints: [LOADER], target: "node" });
  const code = (await outputs[0]!.text()).replace(/^export \{[^}]*\};/m, "");
  const loader = (fields: string): string =>
    `${code}const load = (builtins) => loadLibrary(builtins, { ...${JSON.stringify(layout)}, ${fields} }).library;`;
  const { exports } = new Bun.Transpiler({ loader: "ts" }).scan(readFileSync(API));
  const library = `load({ ${builtins.map((name, i) => `"${name}": builtin${i}`).join(", ")} })`;
  const write = (file: string, lines: string[]): void =>
    writeFileSync(`${folder}/${file}`, `${lines.join("\n")}\n`);
  // In a bundle, `__filename` would name the bundle, which must not load the files beside it.
  const requires = layout.names.map((file) => `require("./${file}")`).join(", ");
  const fields = `file: module.filename, requireFiles: () => (${requires}, ${values})`;
  write("loader.cjs", ['"use strict";', loader(fields), "module.exports = load;"]);
  const imports = builtins.map(
    (name, i) => `import ${FUNCTION_MODULE.test(name) ? "" : "* as "}builtin${i} from "${name}";`,
  );
  // Both ES modules export the same instance, because slotmesh/vitest imports index.js and must share the clock.
  const exported = `export const { ${exports.join(", ")} } = ((${values} ??= []).library ??= ${library});`;
  write("index.js", [...imports, 'import load from "./loader.cjs";', exported]);
  const files = layout.names.map((file) => `import "./${file}";`);
  write("bundled.js", [...imports, ...files, loader(`requireFiles: () => ${values}`), exported]);
  write("index.cjs", [
    ...builtins.map((name, i) => `const builtin${i} = require("${name}");`),
    'const load = require("./loader.cjs");',
    `const library = ${library};`,
    'Object.defineProperty(exports, "__esModule", { value: true });',
    ...exports.map((name) => `exports.${name} = library.${name};`),
  ]);
}
