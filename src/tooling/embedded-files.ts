// The bundler plugins that replace each module that reads a file with a module that contains the file. The package
// and the executable then need no other file.
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { fileURLToPath } from "node:url";
import { deflateRawSync } from "node:zlib";
import { readPageFiles } from "../dashboard/page-files.ts";
import { moduleFile } from "../engine/wasm-files.ts";
import { STEMMER_MODULES } from "../search/analysis/languages.ts";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const WASM_FILES = /[\\/]engine[\\/]wasm-files\.ts$/;
const REGEX_LIBRARY = /[\\/]engine[\\/]regex[\\/]library\.ts$/;
const STEMMER_LIBRARY = /[\\/]search[\\/]analysis[\\/]stemmer-library\.ts$/;
const PAGE_FILES = /[\\/]dashboard[\\/]page-files\.ts$/;
const IMPORTS = `
  import { Buffer } from "node:buffer";
  import { builtin } from ${JSON.stringify(`${ROOT}src/io/runtime.ts`)};`;

/** Returns an expression that evaluates to a Buffer of `bytes`. The expression may use `Buffer`. */
export type Embed = (bytes: Buffer) => string;

/** Like `embed`, but smaller. It loads node:zlib, so it suits only data that a plain server does not need. */
export const compressed = (embed: Embed, bytes: Buffer): string =>
  `builtin("node:zlib").inflateRawSync(${embed(deflateRawSync(bytes, { level: 9 }))})`;

/** Creates the replacement now. The bundler loads modules in a varying order, which would change the assets. */
export function replaceModule(
  build: Bun.PluginBuilder,
  filter: RegExp,
  create: () => Bun.OnLoadResult,
): void {
  const replacement = create();
  build.onLoad({ filter }, () => replacement);
}

/**
 * A bundler plugin that replaces src/engine/wasm-files.ts, which reads the WebAssembly files from disk. The
 * replacement embeds the release build of the keyspace engine and the Lua interpreter.
 */
const withEngine = (embed: Embed): Bun.BunPlugin => ({
  name: "engine",
  setup(build) {
    replaceModule(build, WASM_FILES, () => {
      // Each text has its own function, so that reading one module does not compile the others' texts.
      const readers = ["engine", "lua"].map(
        (name) => `"${name}": function () { return ${embed(readFileSync(moduleFile(name)))}; }`,
      );
      return {
        loader: "ts",
        contents: `${IMPORTS}
          export const checkout: string | undefined = undefined;
          export const moduleFile = (name: string): string => name;
          const READERS = { ${readers.join(",\n")} };
          export function readModule(name: string): Uint8Array<ArrayBuffer> {
            if (!Object.hasOwn(READERS, name)) throw new Error("not in this bundle");
            return new Uint8Array(READERS[name]());
          }`,
      };
    });
  },
});

/** A bundler plugin that replaces src/dashboard/page-files.ts with the page's files as base64. */
const withPage = (embed: Embed): Bun.BunPlugin => ({
  name: "page",
  setup(build) {
    replaceModule(build, PAGE_FILES, () => {
      const files = Object.entries(readPageFiles()).map(
        ([name, bytes]) => `"${name}": ${embed(Buffer.from(bytes))}`,
      );
      return {
        loader: "ts",
        contents: `${IMPORTS}
          export const readPageFiles = () => ({ ${files.join(", ")} });`,
      };
    });
  },
});

/**
 * A bundler plugin that replaces src/engine/regex/library.ts, which loads re2js from node_modules. The replacement
 * embeds the package as data, so that only a process that runs a regular expression parses it.
 */
const withRegexLibrary = (embed: Embed): Bun.BunPlugin => ({
  name: "regex-library",
  setup(build) {
    replaceModule(build, REGEX_LIBRARY, () => {
      const transpiler = new Bun.Transpiler({ loader: "js", minifyWhitespace: true });
      const source = transpiler.transformSync(readFileSync(`${ROOT}node_modules/re2js/build/index.cjs`));
      return {
        loader: "js",
        contents: `${IMPORTS}
          let library;
          export function loadLibrary() {
            if (library !== undefined) return library;
            const loaded = {};
            const source = ${compressed(embed, Buffer.from(source))}.toString();
            builtin("node:vm").compileFunction(source, ["exports"])(loaded);
            return (library = loaded);
          }`,
      };
    });
  },
});

/**
 * A bundler plugin that replaces src/search/analysis/stemmer-library.ts in the same way. The stemmers share much
 * code, so they are compressed together.
 */
const withStemmers = (embed: Embed): Bun.BunPlugin => ({
  name: "stemmers",
  setup(build) {
    replaceModule(build, STEMMER_LIBRARY, () => {
      const { resolve } = createRequire(import.meta.url);
      const sources = STEMMER_MODULES.map((name) => [
        name,
        readFileSync(resolve(`@orama/stemmers/${name}`), "utf8"),
      ]);
      return {
        loader: "js",
        contents: `${IMPORTS}
          export function loadStemmer(name) {
            const loaded = {};
            const sources = ${compressed(embed, Buffer.from(JSON.stringify(Object.fromEntries(sources))))}.toString();
            builtin("node:vm").compileFunction(JSON.parse(sources)[name], ["exports"])(loaded);
            return loaded.stemmer;
          }`,
      };
    });
  },
});

export const withEmbeddedFiles = (embed: Embed): Bun.BunPlugin[] =>
  [withEngine, withPage, withRegexLibrary, withStemmers].map((plugin) => plugin(embed));
