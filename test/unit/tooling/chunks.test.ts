// A chunk that is converted to a function must behave like the ES module that it was.
import { expect, test } from "bun:test";
import { runInThisContext } from "node:vm";
import { Chunk } from "../../../src/tooling/chunks.ts";

/** Converts the modules `./0`, `./1` and so on, and returns the export `result` of the first. */
function resultOf(modules: readonly string[], builtins: object = {}): unknown {
  const chunks = modules.map((code, id) => new Chunk(id, id === 0 ? `${code}; export { result };` : code));
  const functions = chunks.map((chunk) => chunk.toFunction((path) => chunks[Number(path.slice(2))]!));
  const loaded: { result?: unknown }[] = [];
  const loader = {
    builtins,
    chunk: (id: number): { result?: unknown } =>
      (loaded[id] ??= runInThisContext(`(${functions[id]})`)(loader)),
  };
  return loader.chunk(0).result;
}

test.each([
  "n = 2",
  "n++",
  "n += 1",
  "({ n } = { n: 2 })",
  "({ a: [n = 2] } = { a: [] })",
  "for (n of [2]);",
])("an importer sees the assignment %s", (assignment) => {
  const exporter = `var n = 1; function change() { ${assignment} } export { n, change };`;
  const importer = 'import { n as m, change } from "./1"; change(); var result = m';
  expect(resultOf([importer, exporter])).toBe(2);
  expect(resultOf([importer, 'import { n, change } from "./2"; export { n, change };', exporter])).toBe(2);
});

test("only references to an import are replaced", () => {
  const code = `import { a } from "node:os";
    var result = [a, { a }, { a: 2 }.a, ((a) => a)(3), "a", new (class { a = a })().a, { [a]: 0 }]`;
  expect(resultOf([code], { "node:os": { a: 1 } })).toEqual([1, { a: 1 }, 2, 3, "a", 1, { 1: 0 }]);
});

test("an export of a built-in module is read at each use", () => {
  const code = 'import os, { a } from "node:os"; os.a = 2; var result = a';
  expect(resultOf([code], { "node:os": { a: 1 } })).toBe(2);
});

test("a dynamic import returns a promise, and rejects if the module throws", async () => {
  const code = 'var result = import("./1")';
  await expect(resultOf([code, "var a = 1; export { a as b };"])).resolves.toEqual({ b: 1 });
  await expect(resultOf([code, 'throw new Error("broken");'])).rejects.toThrow("broken");
});

test("a deferred class works with new, instanceof and static members", () => {
  const code = `function deferred$A() { return $loader.chunk(import("./1")).A; }
    var result = [new deferred$A instanceof deferred$A, deferred$A.b]`;
  expect(resultOf([code, "class A { static b = 1 } export { A };"])).toEqual([true, 1]);
});

test("each statement moves down by exactly one line", () => {
  const chunk = new Chunk(0, '// comment\nimport {\n  a\n} from "node:os";\nf();');
  expect(chunk.toFunction(() => chunk).split("\n")[5]).toBe("f();");
});

test.each(["export var a = 1;", 'export * from "./1";', 'export { a } from "./1";', "f(import.meta.url);"])(
  "%s fails the build",
  (code) => expect(() => new Chunk(0, code)).toThrow("cannot bundle"),
);
