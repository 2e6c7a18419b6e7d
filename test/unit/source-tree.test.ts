// Checks the structure of the source tree: the import order between folders, that pure folders do no I/O, and
// the number of files per folder. Type-only imports must follow the order too, but do not count towards
// import cycles.
import { describe, expect, test } from "bun:test";
import { existsSync, readFileSync } from "node:fs";
import { dirname, join, normalize } from "node:path";
import { ROOT } from "../support/servers.ts";
import { sourcesBelow } from "../support/sources.ts";

/** The import order of the folders in src/. A folder may import only from the folders listed before it. */
const SRC = [
  "resp",
  "engine",
  "rdb",
  "log",
  "cluster",
  "replication",
  "migration",
  "scripting",
  "commands",
  "sentinel",
  "io",
  "config",
  "client",
  "proxy",
  "server",
  "admin",
  "cli",
  "embed",
  "tooling",
];
const ASSEMBLY =
  "base heap wire formats table tree quicklist entrylog kinds keyspace eviction prefetch string bitmap hyperloglog keys list hash set zset geo stream rdb host debug lua".split(
    " ",
  );
/** Folders that must not use clocks, randomness, sockets or the disk. */
const PURE = new Set([
  "resp",
  "rdb",
  "log",
  "cluster",
  "replication",
  "migration",
  "scripting",
  "commands",
  "sentinel",
]);
const IMPURE_API =
  /\b(Date\.now|new Date|Math\.random|performance\.now|setTimeout|setInterval|setImmediate|process\.|Bun\.|await )/;
const MAX_FILES_PER_FOLDER = 25;

interface Import {
  readonly from: string;
  readonly to: string;
  readonly isType: boolean;
}

const files = ["src", "assembly"].flatMap(sourcesBelow);
const textOf = (file: string): string => readFileSync(`${ROOT}${file}`, "utf8");
const imports = files.flatMap(importsOf);

function importsOf(file: string): Import[] {
  const found = textOf(file).matchAll(/^(?:import|export)\s(type\s)?(?:[^;"]*?\sfrom\s)?"(\.[^"]+)"/gm);
  return [...found].map(([, type, path]) => {
    const to = normalize(join(dirname(file), path!));
    return { from: file, to: to.endsWith(".ts") ? to : `${to}.ts`, isType: type !== undefined };
  });
}

/**
 * Returns the file's top-level folder under `src/` or `assembly/`. Returns undefined if the file is directly
 * in `src/` or `assembly/`.
 */
const folderOf = (file: string): string | undefined => file.split("/").slice(1, -1)[0];

const orderViolations = (top: string, order: readonly string[]): string[] =>
  imports.flatMap(({ from, to }) => {
    if (!from.startsWith(top) || !to.startsWith(top)) return [];
    const [mine, other] = [folderOf(from), folderOf(to)];
    if (mine === undefined || other === undefined) return [];
    return order.indexOf(other) > order.indexOf(mine) ? [`${from} -> ${to}`] : [];
  });

test("every relative import resolves to a file", () => {
  expect(imports.length).toBeGreaterThan(2000);
  expect(imports.filter(({ to }) => !existsSync(`${ROOT}${to}`) && !to.includes("package.json"))).toEqual([]);
});

describe.each([
  ["src/", SRC],
  ["assembly/", ASSEMBLY],
] as const)("%s", (top, order) => {
  test("every folder is listed in the import order", () => {
    const folders = new Set(files.filter((file) => file.startsWith(top)).map(folderOf));
    folders.delete(undefined);
    expect([...folders].toSorted()).toEqual([...order].toSorted());
  });

  test("a folder imports only the folders listed before it", () => {
    expect(orderViolations(top, order)).toEqual([]);
  });
});

test("src imports nothing from assembly except the shared constants", () => {
  const known = new Set(["assembly/abi.ts", "assembly/rdb/format.ts"]);
  const violations = imports.filter(
    ({ from, to }) => from.startsWith("src/") && to.startsWith("assembly/") && !known.has(to),
  );
  expect(violations).toEqual([]);
});

/** Type-only imports, and imports between a folder and its subfolders, do not count. */
test("there is no import cycle between folders", () => {
  const edges = new Map<string, Set<string>>();
  for (const { from, to, isType } of imports) {
    const [a, b] = [dirname(from), dirname(to)];
    if (isType || a === b || a.startsWith(`${b}/`) || b.startsWith(`${a}/`)) continue;
    edges.set(a, (edges.get(a) ?? new Set()).add(b));
  }
  const reached = (start: string): Set<string> => {
    const seen = new Set<string>();
    const open = [start];
    for (let folder = open.pop(); folder !== undefined; folder = open.pop()) {
      for (const next of edges.get(folder) ?? []) {
        if (seen.has(next)) continue;
        seen.add(next);
        open.push(next);
      }
    }
    return seen;
  };
  expect(edges.size).toBeGreaterThan(30);
  expect([...edges.keys()].filter((folder) => reached(folder).has(folder))).toEqual([]);
});

test("pure folders use no clock, randomness, timer, runtime API or await", () => {
  const named = files
    .filter((file) => file.startsWith("src/") && PURE.has(folderOf(file)!))
    .flatMap((file) =>
      textOf(file)
        .split("\n")
        .filter(
          (line) =>
            !/^\s*(\/\/|\*|\/\*)/.test(line) && IMPURE_API.test(line.replaceAll(/(["'`]).*?\1/g, '""')),
        )
        .map((line) => `${file}: ${line.trim()}`),
    );
  expect(named).toEqual([]);
});

test("no folder has more than 25 files", () => {
  const counts = Map.groupBy(files, dirname);
  const crowded = [...counts]
    .filter(([, folderFiles]) => folderFiles.length > MAX_FILES_PER_FOLDER)
    .map(([folder]) => folder);
  expect(crowded).toEqual([]);
});

/** ECMAScript features that are missing from Node 20, which the package supports. */
const TOO_NEW =
  /\b(Map|Object)\.groupBy\b|\bPromise\.(withResolvers|try)\b|\bArray\.fromAsync\b|\bRegExp\.escape\b|\bIterator\.from\b|\.(isSubsetOf|isSupersetOf|isDisjointFrom|symmetricDifference|intersection|difference|union)\(/;

test("src uses no feature that Node 20 lacks", () => {
  const newer = files.filter((file) => file.startsWith("src/") && TOO_NEW.test(textOf(file)));
  expect(newer).toEqual([]);
});
