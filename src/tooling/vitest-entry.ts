// Builds `slotmesh/vitest`: dist/vitest.js and its type declarations.
import { readFileSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";

const SOURCES = fileURLToPath(new URL("../embed/vitest", import.meta.url));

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

export async function buildVitestEntry(folder: string): Promise<void> {
  await Bun.build({
    entrypoints: [`${SOURCES}/index.ts`],
    outdir: folder,
    naming: "vitest.js",
    target: "node",
    packages: "external",
    plugins: [withSharedLibrary],
  });
  // Vitest cannot be loaded with `require`. But it runs the tests of a CommonJS project as ES modules, and
  // TypeScript looks for CommonJS declarations there.
  const declarations = readFileSync(`${SOURCES}/api.ts`, "utf8");
  writeFileSync(`${folder}/vitest.d.ts`, declarations.replace('"../api.ts"', '"./index.js"'));
  writeFileSync(`${folder}/vitest.d.cts`, declarations.replace('"../api.ts"', '"./index.cjs"'));
}
