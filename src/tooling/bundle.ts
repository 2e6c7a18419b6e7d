// `bun run build`: writes dist/ for the npm package. It contains the library as an ES module and as CommonJS, its type
// declarations, the other entries, and the CLI.
import { chmodSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { isBuiltin } from "node:module";
import { fileURLToPath } from "node:url";
import { decode, encode, type SourceMapSegment } from "@jridgewell/sourcemap-codec";
import { withDeferredModules } from "./deferred-modules.ts";
import { compressed, replaceModule, withEmbeddedFiles } from "./embedded-files.ts";
import { writeLibraryFiles } from "./library-files.ts";
import { escapeToAscii, tuneForV8 } from "./load-time.ts";
import { NOTICES_FILE, thirdPartyNotices } from "./notices.ts";
import { buildPage } from "./page.ts";
import { buildEntries } from "./entries.ts";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const DIST = `${ROOT}dist`;
const LIBRARY = `${ROOT}src/tooling/library.ts`;
const MAIN = `${ROOT}src/main.ts`;
const WORKER = `${ROOT}src/embed/open/worker.ts`;
const WORKER_PROGRAM = /[\\/]open[\\/]worker-program\.ts$/;

/** The embedded files in base64, one after another. The library and the CLI share this text. */
let assets = "";

/** Appends `bytes` to the assets, and returns the expression that reads them. */
function embedAsAsset(bytes: Buffer): string {
  const text = bytes.toString("base64");
  if (!assets.includes(text)) assets += text;
  const start = assets.indexOf(text);
  return `Buffer.from($loader.asset(${start}, ${start + text.length}), "base64")`;
}

/**
 * A bundler plugin that routes `require` calls for Node built-ins, such as `require("fs")` in bundled
 * CommonJS packages, in the same way as `builtin` in src/io/runtime.ts. Bun would otherwise emit
 * `createRequire(import.meta.url)` for these calls. That expression throws once a user's bundler has
 * converted the library to CommonJS.
 */
const withPortableRequire: Bun.BunPlugin = {
  name: "portable-require",
  setup(build) {
    build.onResolve({ filter: /^(node:)?[a-z\d_/]+$/ }, ({ path, kind }) =>
      kind === "require-call" && isBuiltin(path)
        ? { path: path.replace(/^node:/, ""), namespace: "builtin" }
        : undefined,
    );
    build.onLoad({ filter: /./, namespace: "builtin" }, ({ path }) => ({
      loader: "js",
      contents: `import { Module } from "node:module";
        module.exports = Module.createRequire(process.execPath)("node:${path}");`,
    }));
  },
};

/**
 * Globals that DOM test environments (jsdom, happy-dom) remove, or replace with objects from another
 * JavaScript realm. Each item names the built-in module that exports the original object.
 */
const RUNTIME_GLOBALS = [
  { name: "Buffer", module: "node:buffer", exported: "Buffer" },
  { name: "TextDecoder", module: "node:util", exported: "TextDecoder" },
  { name: "TextEncoder", module: "node:util", exported: "TextEncoder" },
  { name: "performance", module: "node:perf_hooks", exported: "performance" },
] as const;

/**
 * Returns build options that make the library import the objects in `RUNTIME_GLOBALS` instead of reading the
 * globals. The globals of the application that loads the library are not modified.
 */
function withRuntimeGlobals(banner = ""): Pick<Bun.BuildConfig, "banner" | "define"> {
  const imports = RUNTIME_GLOBALS.map(
    ({ name, module, exported }) =>
      `import { ${exported} as imported$${name} } from "${module}"; const runtime$${name} = imported$${name};`,
  );
  // In jsdom, a Buffer is not an instance of the global Uint8Array. Use the Uint8Array class that Buffer
  // extends.
  const bytes = "const runtime$Uint8Array = Object.getPrototypeOf(runtime$Buffer.prototype).constructor;";
  const names = [...RUNTIME_GLOBALS.map(({ name }) => name), "Uint8Array"];
  return {
    banner: [...imports, bytes, banner].join("\n"),
    define: Object.fromEntries(names.map((name) => [name, `runtime$${name}`])),
  };
}

const PLUGINS = [...withEmbeddedFiles(embedAsAsset), withPortableRequire];

/**
 * The output is not minified. Stack traces then have function names without a source map, and Node prints the
 * whole source line of an uncaught error.
 */
const PACKAGE_OPTIONS = { target: "node", format: "esm", metafile: true } as const;

/**
 * A bundler plugin for CommonJS output, which imitates a namespace with an enumerable getter for every property of the
 * module. Copying that object would read deprecated properties, for which Node prints a warning.
 */
const withWholeFsModule: Bun.BunPlugin = {
  name: "whole-fs-module",
  setup(build) {
    build.onLoad({ filter: /[\\/]files[\\/]file-system\.ts$/ }, ({ path }) => ({
      loader: "ts",
      contents: readFileSync(path, "utf8").replace("import * as", "import"),
    }));
  },
};

/**
 * Returns a bundler plugin that replaces src/embed/open/worker-program.ts. The replacement embeds the worker's program
 * as data, because an application's bundle has no file from which a worker could start.
 */
async function withWorker(): Promise<Bun.BunPlugin> {
  const { outputs } = await Bun.build({
    entrypoints: [WORKER],
    target: "node",
    format: "cjs",
    minify: { syntax: true, whitespace: true },
    plugins: [...PLUGINS, withWholeFsModule],
  });
  const program = Buffer.from(`"use strict";${escapeToAscii(await outputs[0]!.text(), WORKER)}`);
  const code = `function (builtin, assets) {
    const { Buffer } = builtin("node:buffer");
    const $loader = { asset: (start, end) => assets.slice(start, end) };
    const scope = { require: builtin, $loader, Buffer };
    const program = ${compressed(embedAsAsset, program)}.toString();
    const options = { filename: "slotmesh-worker.js" };
    builtin("node:vm").compileFunction(program, Object.keys(scope), options)(...Object.values(scope));
  }`;
  const contents = `export const workerProgram = () =>
    ({ code: ${JSON.stringify(code)}, assets: $loader.asset(0, ${assets.length}) });`;
  return {
    name: "worker",
    setup: (build) => replaceModule(build, WORKER_PROGRAM, () => ({ loader: "js", contents })),
  };
}

/** Writes main.js. It loads no file on demand, so a running node is not affected by an upgrade on disk. */
async function buildCommandLine(folder: string, assetsImport: string): Promise<Bun.BuildOutput> {
  const build = await Bun.build({
    ...PACKAGE_OPTIONS,
    ...withRuntimeGlobals(assetsImport),
    entrypoints: [MAIN],
    outdir: folder,
    sourcemap: "linked",
    plugins: PLUGINS,
  });
  tuneForV8(`${folder}/main.js`);
  removePathComments(`${folder}/main.js`);
  return build;
}

/** The source map names each module's file too. The empty lines remain, so that the map stays valid. */
function removePathComments(file: string): void {
  writeFileSync(file, readFileSync(file, "utf8").replace(/^\/\/ src\/\S+\.ts$/gm, ""));
}

/** Writes the library, and then the CLI, which uses the same assets. */
async function buildCode(folder: string): Promise<Bun.BuildOutput[]> {
  const outdir = `${folder}.chunks`; // beside dist/, because the source maps have relative paths
  try {
    const build = await Bun.build({
      ...PACKAGE_OPTIONS,
      ...withRuntimeGlobals(),
      entrypoints: [LIBRARY],
      outdir,
      splitting: true,
      sourcemap: "external",
      plugins: [...PLUGINS, await withWorker(), withDeferredModules],
    });
    const written = assets;
    const commandLine = await buildCommandLine(folder, await writeLibraryFiles(folder, build, written));
    if (assets !== written) throw new Error("the CLI embeds a file that the library lacks");
    return [build, commandLine];
  } finally {
    rmSync(outdir, { recursive: true, force: true });
  }
}

async function buildPackage(): Promise<void> {
  const fresh = `${DIST}.${process.pid}`;
  mkdirSync(fresh, { recursive: true });
  const builds = [await buildPage(), ...(await buildCode(fresh))];
  for (const file of readdirSync(fresh)) if (file.endsWith(".map")) shrinkSourceMap(`${fresh}/${file}`);
  makeExecutable(`${fresh}/main.js`);
  await buildEntries(fresh);
  writeFileSync(`${fresh}/${NOTICES_FILE}`, thirdPartyNotices(builds, "package"));
  putInPlace(fresh);
}

/** Adds the line that selects Node, and a line without positions to the source map. */
function makeExecutable(file: string): void {
  writeFileSync(file, `#!/usr/bin/env node\n${readFileSync(file, "utf8")}`);
  writeFileSync(`${file}.map`, readFileSync(`${file}.map`, "utf8").replace('"mappings":"', "$&;"));
  chmodSync(file, 0o755);
}

/** The bundler maps a line's indentation to the previous statement. No stack frame points there. */
function withoutIndentation(segments: SourceMapSegment[], line: string): SourceMapSegment[] {
  const second = segments[1];
  return second !== undefined && second[0] <= line.search(/\S/) ? segments.slice(1) : segments;
}

/**
 * Keeps only what gives a stack trace its source files and lines. The texts are emptied instead of removed, so
 * that tools do not look for the sources on disk.
 */
function shrinkSourceMap(mapFile: string): void {
  const map = JSON.parse(readFileSync(mapFile, "utf8")) as { sources: string[]; mappings: string };
  const code = readFileSync(mapFile.slice(0, -".map".length), "utf8").split("\n");
  // A segment is [column, source file, source line, source column]. Keep the first segment of each source line.
  // Its source column would be only the line's indentation, and zeros take less space.
  const lines = decode(map.mappings).map((segments, row) =>
    withoutIndentation(segments, code[row] ?? "")
      .filter(([, file, line], i, all) => file !== all[i - 1]?.[1] || line !== all[i - 1]?.[2])
      .map(([column, file, line], i): SourceMapSegment =>
        file === undefined ? [column] : [i === 0 ? 0 : column, file, line!, 0],
      ),
  );
  const sourcesContent = map.sources.map(() => "");
  writeFileSync(mapFile, JSON.stringify({ ...map, sourcesContent, mappings: encode(lines) }));
}

/**
 * Moves a new build into dist/ file by file, so that dist/ stays usable for processes that are running or
 * starting from it.
 */
function putInPlace(fresh: string): void {
  mkdirSync(DIST, { recursive: true });
  const files = readdirSync(fresh);
  for (const file of files) renameSync(`${fresh}/${file}`, `${DIST}/${file}`);
  rmSync(fresh, { recursive: true });
  // Remove stale files, which would otherwise be published.
  for (const file of readdirSync(DIST))
    if (!files.includes(file)) rmSync(`${DIST}/${file}`, { recursive: true });
}

await buildPackage();
