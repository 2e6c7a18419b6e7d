// Builds the entries `slotmesh/vitest` and `slotmesh/intercept`, and the type declarations of the package.
import { readFileSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { OTHER_LINES, spellings } from "../config/directives.ts";
import { libraryDeclarations } from "./declarations.ts";

const SOURCES = fileURLToPath(new URL("../embed", import.meta.url));

/**
 * A bundler plugin that imports the library from dist/index.js instead of bundling it again. The fixtures and
 * `import "slotmesh"` then share one clock.
 */
const withSharedLibrary: Bun.BunPlugin = {
  name: "shared-library",
  setup(build) {
    build.onResolve({ filter: /^\.\.\/index\.ts$/ }, () => ({ path: "./index.js", external: true }));
  },
};

/**
 * The code that replaces src/embed/intercept/library.ts. It is a banner, because the bundler would rewrite it.
 *
 * Under Jest, whose built-in modules come from another realm, Node's own loader loads the library. A worker then loads
 * it once instead of once per test file, mocks do not affect it, and it can load code after a test file has finished.
 */
const LIBRARY_LOADERS = {
  esm: `const load$library = () => import("./index.js");`,
  cjs: `const load$library = async () => require("node:timers") instanceof Object
  ? require("./index.cjs")
  : require("node:module")._load(__dirname + "/index.cjs");`,
} as const;

/** The code that replaces src/embed/intercept/entry-path.ts. Every runtime can preload the CommonJS file. */
const ENTRY_PATHS = {
  esm: `import { fileURLToPath as path$of } from "node:url";
const entry$path = () => path$of(import.meta.url).replace(/js$/, "cjs");`,
  cjs: `const entry$path = () => __filename;`,
} as const;

const withLibraryLoader: Bun.BunPlugin = {
  name: "library-loader",
  setup(build) {
    build.onLoad({ filter: /[\\/]intercept[\\/]library\.ts$/ }, () => ({
      loader: "js",
      contents: "export const loadLibrary = load$library;",
    }));
    build.onLoad({ filter: /[\\/]intercept[\\/]entry-path\.ts$/ }, () => ({
      loader: "js",
      contents: "export const entryPath = entry$path;",
    }));
  },
};

export async function buildEntries(outdir: string): Promise<void> {
  const build = (name: string, options: Omit<Bun.BuildConfig, "entrypoints">): Promise<unknown> =>
    Bun.build({
      entrypoints: [`${SOURCES}/${name}/index.ts`],
      outdir,
      target: "node",
      packages: "external",
      ...options,
    });
  await build("vitest", { naming: "vitest.js", plugins: [withSharedLibrary] });
  // Vitest exists only as an ES module, so this file needs a runtime that can `require` one.
  writeFileSync(`${outdir}/vitest.cjs`, 'module.exports = require("./vitest.js");\n');
  for (const [format, naming] of [
    ["esm", "intercept.js"],
    ["cjs", "intercept.cjs"],
  ] as const)
    await build("intercept", {
      format,
      naming,
      banner: `${ENTRY_PATHS[format]}\n${LIBRARY_LOADERS[format]}`,
      plugins: [withLibraryLoader],
    });
  writeDeclarations(outdir);
}

/**
 * The sources of the API have only declarations, so they need no compiler. Vitest runs the tests of a CommonJS project
 * as ES modules, but TypeScript looks for CommonJS declarations there.
 */
function writeDeclarations(outdir: string): void {
  const names = [...spellings(), ...OTHER_LINES].toSorted().map((name) => `\n  | "${name}"`);
  const texts = {
    index: libraryDeclarations().replace(/(?<=type DirectiveName =) string/, names.join("")),
    vitest: readFileSync(`${SOURCES}/vitest/api.ts`, "utf8"),
    intercept: readFileSync(`${SOURCES}/intercept/api.ts`, "utf8"),
  };
  for (const [entry, text] of Object.entries(texts)) {
    writeFileSync(`${outdir}/${entry}.d.ts`, text.replaceAll('"../api.ts"', '"./index.js"'));
    writeFileSync(`${outdir}/${entry}.d.cts`, text.replaceAll('"../api.ts"', '"./index.cjs"'));
  }
}
