// Checks that the generated pages are up to date, that quoted messages and figures exist, and that links and paths
// resolve.
import { expect, test } from "bun:test";
import { execFileSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import manifest from "../../package.json" with { type: "json" };
import { apiReference } from "../../src/tooling/api-reference.ts";
import { libraryDeclarations } from "../../src/tooling/declarations.ts";
import { commandReference } from "../../src/tooling/command-reference.ts";
import { commandTable } from "../../src/commands/families.ts";
import { directiveTables } from "../../src/tooling/directive-reference.ts";
import { ROOT } from "../support/servers.ts";
import { sourcesBelow } from "../support/sources.ts";

const read = (file: string): string => readFileSync(`${ROOT}${file}`, "utf8");

/** Removes the padding with which the formatter aligns table columns. */
const unpadded = (text: string): string[] =>
  text.replaceAll(/-{3,}/g, "---").replaceAll(/ +/g, " ").trim().split("\n");

function generatedPart(page: string): string[] {
  const text = read(page);
  return unpadded(text.slice(text.indexOf("\n## ")));
}

test("docs/developers/api.md is up to date; `bun run docs` regenerates it", () => {
  expect(generatedPart("docs/developers/api.md")).toEqual(unpadded(apiReference(libraryDeclarations())));
});

test("the API reference has every declaration, member and docstring", () => {
  const source = libraryDeclarations();
  const reference = apiReference(source);
  for (const [, name] of source.matchAll(/^export (?:declare )?\w+ (\w+)/gm))
    expect(reference).toContain(`### ${name}\n`);
  for (const [, name, end] of source.matchAll(/^ {2}readonly (\w+\??):.*(.)$/gm))
    expect(reference).toContain(end === "{" ? `.${name}\`\n` : `| \`${name}\` |`);
  for (const [, name] of source.matchAll(/^ {2}(\w+)[(<]/gm)) expect(reference).toContain(`.${name}()\`\n`);
  const words = (text: string): string => text.replaceAll(/[\s*\\]+/g, "");
  const allWords = words(reference);
  for (const [, doc] of source.matchAll(/\/\*\*(.*?)\*\//gs)) expect(allWords).toContain(words(doc!));
});

test("docs/developers/commands.md is up to date; `bun run docs` regenerates it", () => {
  expect(generatedPart("docs/developers/commands.md")).toEqual(unpadded(commandReference()));
});

test("docs/operators/configuration.md is up to date; `bun run docs` regenerates it", () => {
  expect(generatedPart("docs/operators/configuration.md")).toEqual(unpadded(directiveTables()));
});

test("the command reference has every command and subcommand", () => {
  const reference = commandReference();
  const names = commandTable.rows.filter((row) => row.subcommands.length === 0).map((row) => row.fullName);
  for (const name of [...names, "sentinel|failover"])
    expect(reference).toContain(`| \`${name.replace("|", " ").toUpperCase()}\` |`);
});

test("every message in docs/operators/troubleshooting.md occurs in the sources", () => {
  const sources = sourcesBelow("src").map((file) => read(file).replaceAll(/^\s*(\/\/|\/?\*).*$/gm, ""));
  const messages = [...read("docs/operators/troubleshooting.md").matchAll(/^\| `([^`]+)`/gm)].map(
    ([, text]) => text!,
  );
  expect(messages.length).toBeGreaterThan(20);
  const exists = (message: string): boolean =>
    sources.some((source) => message.split("…").every((part) => source.includes(part)));
  expect(messages.filter((message) => !exists(message))).toEqual([]);
});

const pages = [
  ...readdirSync(ROOT),
  ...readdirSync(`${ROOT}docs`, { recursive: true, encoding: "utf8" }).map((file) => `docs/${file}`),
].filter((file) => file.endsWith(".md") && !file.includes("node_modules"));

const proseOf = (page: string): string => read(page).replaceAll(/^```.*?^```$/gms, "");

/** Returns the anchors that GitHub gives to a page's headings. */
function anchorsOf(page: string): string[] {
  return [...proseOf(page).matchAll(/^#+ (.*)$/gm)].map(([, title]) =>
    title!
      .toLowerCase()
      .replaceAll(/[^\w -]/g, "")
      .replaceAll(" ", "-"),
  );
}

const links = pages.flatMap((page) =>
  [...proseOf(page).matchAll(/\]\((?!\w+:)([^)\s]+)\)/g)].map(([, target]) => {
    const [path = "", anchor] = target!.split("#");
    return { page, file: path === "" ? page : join(dirname(page), path), anchor };
  }),
);

test("every relative link and anchor in the Markdown files resolves", () => {
  expect(links.length).toBeGreaterThan(50);
  const broken = links.filter(
    ({ file, anchor }) =>
      !existsSync(`${ROOT}${file}`) || (anchor !== undefined && !anchorsOf(file).includes(anchor)),
  );
  expect(broken).toEqual([]);
});

test("the package has every page, and every file that a page links to", () => {
  const isShipped = (file: string): boolean => manifest.files.includes(file.split("/")[0]!);
  expect(pages.filter((page) => !isShipped(page))).toEqual([]);
  expect(links.filter(({ file }) => !isShipped(file))).toEqual([]);
});

test("every source file that a page names exists", () => {
  const sources = ["src", "assembly", "bench", "test"].flatMap(sourcesBelow);
  const paths = pages.flatMap((page) => proseOf(page).match(/(?<=`)[a-z-]+\/[a-z\d/.-]+\.ts(?=`)/g) ?? []);
  expect(paths.length).toBeGreaterThan(50);
  expect(paths.filter((path) => !sources.some((file) => `/${file}`.endsWith(`/${path}`)))).toEqual([]);
});

test("every docs/ path that the code names exists", () => {
  const mentions = ["src", "assembly", "bench", "test"]
    .flatMap(sourcesBelow)
    .flatMap((file) =>
      [...read(file).matchAll(/(?<![\w-]\/)\bdocs\/[\w/-]*(?:\.\w+)?/g)].map(([path]) => ({ file, path })),
    );
  expect(mentions.length).toBeGreaterThan(20);
  expect(mentions.filter(({ path }) => !existsSync(`${ROOT}${path}`))).toEqual([]);
});

test("each ratio in docs/benchmarks.md is the quotient of the two figures before it", () => {
  const figure = String.raw`\| ([\d.]+) ?(?:µs|ms|%|MiB) +`;
  const rows = [
    ...read("docs/benchmarks.md").matchAll(new RegExp(String.raw`${figure}${figure}\| (\d+\.\d\d) +\|`, "g")),
  ];
  expect(rows.length).toBeGreaterThan(10);
  const wrong = rows.filter(([, own, peer, ratio]) => (Number(peer) / Number(own)).toFixed(2) !== ratio);
  expect(wrong.map(([row]) => row)).toEqual([]);
});

test("the figures of each measurement in the README share a line in docs/benchmarks.md", () => {
  const [, table = ""] = /^## Performance$(.*?)^## /ms.exec(read("README.md"))!;
  const rows = table
    .split("\n")
    .map((row) => [...row.matchAll(/\| +\**([\d.]+) (?:µs|ms|bytes|MiB)\b/g)].map(([, value]) => value!));
  const pairs = rows.filter((figures) => figures.length > 0);
  expect(pairs.length).toBeGreaterThan(5);
  const lines = read("docs/benchmarks.md")
    .split("\n")
    .map((line) => new Set(line.match(/\d+(\.\d+)?/g)));
  expect(pairs.filter((pair) => !lines.some((line) => pair.every((figure) => line.has(figure))))).toEqual([]);
});

test("the top section of the changelog has the version that `slotmesh --version` prints", () => {
  const printed = execFileSync(process.execPath, [`${ROOT}src/main.ts`, "--version"], { encoding: "utf8" });
  expect(printed).toStartWith(`slotmesh ${/^## (.*)$/m.exec(read("CHANGELOG.md"))![1]} `);
});
