// Checks what the layer check (.dependency-cruiser.js) cannot: that pure folders do no I/O, and that no two
// folders import each other's code.
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { dirname, join, normalize } from "node:path";
import { ROOT } from "../support/servers.ts";
import { sourcesBelow } from "../support/sources.ts";

/** Folders that must not use clocks, randomness, sockets or the disk. */
const PURE =
  /^src\/(resp|rdb|log|cluster|replication|migration|acl|scripting|catalog|search|commands|sentinel|proxy\/routing)\//;
const IMPURE_API =
  /\b(Date\.now|new Date\(\)|Math\.random|performance\.now|setTimeout|setInterval|setImmediate|process\.|Bun\.|await )/;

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
    return { from: file, to: /\.tsx?$/.test(to) ? to : `${to}.ts`, isType: type !== undefined };
  });
}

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

test("no source file has more than 600 lines", () => {
  expect(files.filter((file) => textOf(file).split("\n").length > 600)).toEqual([]);
});

test("pure folders use no clock, randomness, timer, runtime API or await", () => {
  const named = files
    .filter((file) => PURE.test(file))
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
