// Bundles the dashboard's page into build/. This needs Bun's bundler.
import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { basename } from "node:path";
import { fileURLToPath } from "node:url";
import { gzipSync } from "node:zlib";
import { builtPageFile } from "../dashboard/page-files.ts";

const SOURCES = fileURLToPath(new URL("../dashboard/page/", import.meta.url));

/** Replaces a changed file atomically, because another process may be reading it. */
function update(name: string, contents: string): void {
  const file = builtPageFile(name);
  const compressed = gzipSync(contents, { level: 9 });
  if (existsSync(file) && compressed.equals(readFileSync(file))) return;
  writeFileSync(`${file}.${process.pid}`, compressed);
  renameSync(`${file}.${process.pid}`, file);
}

/** Bundling takes only milliseconds, so this compares the outputs instead of tracking the sources. */
export async function buildPage(): Promise<Bun.BuildOutput> {
  const build = await Bun.build({
    entrypoints: [`${SOURCES}page.tsx`, `${SOURCES}styles/page.css`],
    target: "browser",
    jsx: { runtime: "automatic", importSource: "preact", development: false },
    minify: true,
    metafile: true,
  });
  for (const output of build.outputs) update(basename(output.path), await output.text());
  for (const name of ["index.html", "icon.svg"]) update(name, readFileSync(`${SOURCES}${name}`, "utf8"));
  return build;
}

if (import.meta.main) await buildPage();
