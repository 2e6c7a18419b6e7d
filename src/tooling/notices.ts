// Generates the third-party notices that ship with the npm package and with the executable.
import { readdirSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const RULE = "=".repeat(80);

export const NOTICES_FILE = "THIRD-PARTY-NOTICES.txt";

/**
 * Packages whose code is embedded as WebAssembly or as a string. They are listed here because they are not among
 * the bundler's input files.
 */
const EMBEDDED_PACKAGES = ["@orama/stemmers", "assemblyscript", "re2js", "wasmoon-lua5.1"];

/**
 * MIT-licensed projects compiled into the Lua interpreter, with their copyright holders. The interpreter's
 * npm package does not include their notices.
 */
const INTERPRETER_PARTS = {
  "Lua 5.1": "Lua.org, PUC-Rio",
  Emscripten: "the Emscripten authors",
  musl: "Rich Felker, et al.",
} as const;

const section = (title: string, text: string): string => `${RULE}\n${title}\n${RULE}\n\n${text.trim()}\n`;

/**
 * Returns the root folder of the innermost package that contains `file`, or undefined for slotmesh's own
 * sources.
 */
function packageFolderOf(file: string): string | undefined {
  // When Bun installs slotmesh from a git URL, slotmesh's own sources are inside a node_modules folder too,
  // so compare the folder with ROOT.
  const folder = /^.*[\\/]node_modules[\\/](?:@[^\\/]+[\\/])?[^\\/]+/.exec(resolve(file))?.[0];
  return folder === resolve(ROOT) ? undefined : folder;
}

/** Throws if the package has no licence file, so that a build never ships code without its notice. */
function packageSection(folder: string): string {
  const manifest = readFileSync(join(folder, "package.json"), "utf8");
  const { name, version, license } = JSON.parse(manifest) as Record<"name" | "version" | "license", string>;
  const files = readdirSync(folder).filter((file) => /^(licen[cs]e|copying|notice)/i.test(file));
  if (files.length === 0) throw new Error(`cannot bundle ${name}: ${folder} has no licence file`);
  const texts = files.toSorted().map((file) => readFileSync(join(folder, file), "utf8").trim());
  return section(`${name} ${version} (${license})`, texts.join("\n\n"));
}

function interpreterSections(): string[] {
  const mit = readFileSync(`${ROOT}LICENSE`, "utf8");
  return Object.entries(INTERPRETER_PARTS).map(([name, holder]) =>
    section(`${name} (MIT)`, mit.replace(/^Copyright .*/m, `Copyright (c) ${holder}`)),
  );
}

/** The stemmers are generated from Snowball, whose notice their npm package lacks. asn1js has the same licence. */
function snowballSection(): string {
  const terms = readFileSync(`${ROOT}node_modules/asn1js/LICENSE`, "utf8").replace(
    /^[^]*?(?=Redistribution)/,
    "",
  );
  const authors = "Dr Martin Porter, Richard Boulton, Olly Betts, Yoshiki Shibukawa, et al.";
  return section("Snowball (BSD-3-Clause)", `Copyright (c) ${authors}\n\n${terms}`);
}

/** Returns Bun's own list of the libraries that it links, from the documentation in bun-types. */
function bunSection(): string {
  const page = readFileSync(`${ROOT}node_modules/bun-types/docs/project/license.mdx`, "utf8");
  return section(`Bun ${Bun.version} (the runtime inside the executable)`, page.replace(/^---[^]*?---/, ""));
}

/**
 * Returns the text of the notices file.
 * @param builds the bundles of the product, built with `metafile`
 */
export function thirdPartyNotices(
  builds: readonly Bun.BuildOutput[],
  product: "package" | "executable",
): string {
  const bundledFiles = builds.flatMap(({ metafile }) => Object.keys(metafile!.inputs));
  const folders = new Set([
    ...bundledFiles.flatMap((file) => packageFolderOf(file) ?? []),
    ...EMBEDDED_PACKAGES.map((name) => join(ROOT, "node_modules", name)),
  ]);
  return [
    "slotmesh includes the following third-party software.\n",
    ...[...folders].map(packageSection).toSorted(),
    ...interpreterSections(),
    snowballSection(),
    ...(product === "executable" ? [bunSection()] : []),
  ].join("\n");
}

/** Returns the npm packages that the text of a notices file lists. */
export function packagesIn(notices: string): { name: string; version: string }[] {
  const titles = notices.matchAll(new RegExp(String.raw`^${RULE}\n(\S+) (\d+\.\d+\.\S+) \(`, "gm"));
  return [...titles].map(([, name, version]) => ({ name: name!, version: version! }));
}
