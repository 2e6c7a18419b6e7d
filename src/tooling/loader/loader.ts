// The run-time half of the npm package's library, shipped as dist/loader.cjs. The first start of a node compiles
// the chunks that a single server needs. Each other chunk is compiled on first use. library-files.ts writes the files that it loads.
//
// All files are read when the library is imported, so that an upgrade on disk cannot affect a running node.
import type * as Fs from "node:fs";
import type * as Path from "node:path";
import type * as Vm from "node:vm";
import { CompileCache } from "./compile-cache.ts";

/** The entry file supplies the built-in modules, because a bundled ES module has no `require` for them. */
interface Builtins {
  readonly "node:fs": typeof Fs;
  readonly "node:path": typeof Path;
  readonly "node:vm": typeof Vm;
}

/** What the code of a chunk can use, as `$loader`. */
export interface Loader {
  readonly builtins: Builtins;
  /** Returns the exports of a chunk, and runs the chunk if it has not run yet. */
  chunk(id: number): unknown;
  /** Returns a range of the text in the assets file. */
  asset(start: number, end: number): string;
  saveCache(): void;
}

type Chunk = (loader: Loader) => unknown;
type Chunks = Readonly<Record<number, Chunk>>;

export interface Layout {
  readonly names: readonly [core: string, onDemand: string, assets: string];
  /** The start of each file, up to its value. All have the same length, and contain a hash of the build. */
  readonly headers: readonly string[];
  readonly entry: number;
  /** The chunk with `startServer`, which imports the rest of the core file. */
  readonly server: number;
  readonly core: ChunkIndex;
  readonly onDemand: ChunkIndex;
}

export interface ChunkIndex {
  /** The size of the file. A patch that changes the size invalidates the ranges. */
  readonly sizeBytes: number;
  /** The byte range of each chunk in the file, and the number of lines before it. */
  readonly ranges: Readonly<Record<number, readonly [start: number, end: number, line: number]>>;
}

interface Package extends Layout {
  /** The path of loader.cjs. Undefined or relative inside an application's bundle. */
  readonly file: string | undefined;
  /** Loads the files with `require`, which bundlers follow. */
  readonly requireFiles: () => readonly [core: Chunks, onDemand: Chunks, assets: string];
}

interface Source extends Pick<Loader, "asset" | "saveCache"> {
  compile(id: number): Chunk;
}

/** Returns the exports of a new instance of the library. */
export function loadLibrary(builtins: Builtins, files: Package): unknown {
  const { compile, asset, saveCache } = readSource(builtins, files) ?? requireSource(files);
  const loaded: unknown[] = [];
  const running = new Set<number>();
  const run = (id: number): unknown => {
    if (running.has(id)) throw new Error("a module uses a deferred module while it initializes");
    running.add(id);
    try {
      return compile(id)(loader);
    } finally {
      running.delete(id);
    }
  };
  const loader: Loader = { builtins, asset, saveCache, chunk: (id) => (loaded[id] ??= run(id)) };
  return loader.chunk(files.entry);
}

/** Works everywhere, but parses all chunks at once. */
function requireSource({ requireFiles }: Package): Source {
  const [core, onDemand, assets] = requireFiles();
  return {
    compile: (id) => core[id] ?? onDemand[id]!,
    asset: (start, end) => assets.slice(start, end),
    saveCache: () => {},
  };
}

/** Reads the files as bytes. Returns undefined if the runtime's module loader must load them. */
function readSource(builtins: Builtins, files: Package): Source | undefined {
  const { file, names, headers } = files;
  const header = headers[0]!;
  const { "node:fs": fs, "node:path": path, "node:vm": vm } = builtins;
  // Bun and Deno have caches of their own. A runtime applies source maps only to files that it has loaded.
  const isNode = !("bun" in process.versions || "deno" in process.versions);
  if (file === undefined || !isNode || process.sourceMapsEnabled !== false) return undefined;
  try {
    if (!path.isAbsolute(file)) return undefined;
    const read = (name: string) => {
      const filename = path.join(file, "..", name);
      const bytes = fs.readFileSync(filename);
      if (!headers.includes(bytes.toString("latin1", 0, header.length))) throw new Error("not of this build");
      return {
        filename,
        size: bytes.length,
        text: (start: number, end?: number) => bytes.toString("latin1", start, end),
      };
    };
    // Jest runs a test file in its own realm. Only `eval` creates that realm's arrays and errors.
    const isMainRealm = vm.runInThisContext("Object") === Object;
    const run = (code: string, filename: string): unknown =>
      isMainRealm
        ? vm.runInThisContext(code, { filename })
        : (0, eval)(`${code}\n//# sourceURL=${filename.replace(/\s/g, encodeURIComponent)}`); // oxlint-disable-line no-eval

    const cache = isMainRealm
      ? CompileCache.of(path.join(file, "..", names[0]), header, fs, path)
      : undefined;
    const [core, rest, assets] = [read(names[0]), read(names[1]), read(names[2])];
    if (rest.size !== files.onDemand.sizeBytes || core.size !== files.core.sizeBytes) return undefined;
    let chunks: Chunks = {};
    // A server needs the whole core file, which is faster to compile at once. Other programs need only a few chunks.
    const compile = (id: number): Chunk => {
      if (id === files.server) {
        const code = core.text(header.length);
        chunks = (cache?.run(code, vm) ?? run(code, core.filename)) as Chunks;
      }
      if (id in chunks) return chunks[id]!;
      const [source, { ranges }] = id in files.core.ranges ? [core, files.core] : [rest, files.onDemand];
      const [start, end, line] = ranges[id]!;
      return run(`${"\n".repeat(line)}(${source.text(start, end)})`, source.filename) as Chunk;
    };
    const afterQuote = header.length + 1;
    return {
      compile,
      asset: (start, end) => assets.text(afterQuote + start, afterQuote + end),
      saveCache: () => cache?.save(),
    };
  } catch {
    return undefined; // for example, a test has mocked node:fs
  }
}
