// Guards the time to the first `startServer()`, which every test file of an application pays. The tests check
// what is loaded, not how long that takes: `bun bench start` measures the time.
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileScope } from "../../support/cleanup.ts";
import { hashedFile } from "../../support/install/linked-project.ts";
import { freePort } from "../../support/ports.ts";
import { run } from "../../support/process.ts";
import { ROOT } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();

/** Code that a plain server does not need. The library must load it with `import()`, on first use. */
const ON_DEMAND = [
  /^src\/(cli|copy|http|monitor|proxy)\//,
  /^src\/admin\/(doctor|placement)\//,
  /^src\/server\/sentinel\//,
  /^(@peculiar\/|asn1js|@prometheus-io\/|re2js|valibot|yaml)/,
];

/** Returns each module that importing `entry` initializes, with one module that imports it. */
function initializedBy(entry: string): Map<string, string> {
  const transpiler = new Bun.Transpiler({ loader: "ts" });
  const importers = new Map([[entry, ""]]);
  for (const file of importers.keys()) {
    if (!file.endsWith(".ts")) continue;
    for (const { kind, path } of transpiler.scanImports(readFileSync(`${ROOT}${file}`))) {
      const imported = path.startsWith(".") ? join(dirname(file), path) : path;
      if (kind === "import-statement" && !importers.has(imported)) importers.set(imported, file);
    }
  }
  return importers;
}

test("importing the library initializes no module that is meant to load on demand", () => {
  const modules = initializedBy("src/embed/index.ts");
  expect(modules.has("src/server/node.ts")).toBe(true);
  const unwanted = [...modules].filter(([file]) => ON_DEMAND.some((pattern) => pattern.test(file)));
  expect(unwanted.map(([file, importer]) => `${importer} imports ${file}`)).toEqual([]);
});

test.each(["src/embed/index.ts", "src/embed/open/worker.ts", "src/main.ts", "src/cli/node-process.ts"])(
  "%s initializes neither the bucket's code nor its signing library",
  (entry) => {
    const isBucketCode = (file: string): boolean => /\/bucket\/|^aws4fetch/.test(file);
    expect([...initializedBy(entry).keys()].filter(isBucketCode)).toEqual([]);
  },
);

test.each([
  "src/embed/cluster.ts",
  "src/sentinel/",
  "src/scripting/sandbox/",
  "src/search/query/",
  "src/io/tls/context.ts",
  "src/http/",
  "node_modules/",
])("the first server does not parse %s", (path) => {
  const isIn = (file: string): boolean => readFileSync(hashedFile(file)).includes(`\n// ${path}`);
  expect([isIn("core"), isIn("on-demand")]).toEqual([false, true]);
});

test("under Node, the first server needs no on-demand code, no Intl and no large built-in module", async () => {
  const { code, output } = await run(["node", `${ROOT}test/support/embed/first-start.mjs`]);
  expect([code, output]).toEqual([0, ""]);
});

test("under Node, the thread that calls openServer compiles neither a node nor the command table", async () => {
  const program = `const vm = require("node:vm");
    const { runInThisContext } = vm;
    vm.runInThisContext = (code, options) => (console.log(code.match(/^\\/\\/ src.*/gm)?.join("\\n")), runInThisContext(code, options));
    vm.Script = undefined;
    require("${ROOT}dist/index.cjs").openServer(${JSON.stringify({ dir: tempDir(scope), port: await freePort() })});`;
  const { code, output } = await run(["node", "-e", program]);
  expect([code, output]).toEqual([0, expect.stringContaining("// src/embed/open/participant.ts")]);
  expect(output.match(/src\/(server\/node|commands\/families|engine\/memory)\.ts/g)).toBeNull();
});

test.each(["core", "on-demand"])(
  "the %s file is ASCII, and has neither the command line nor re2js as code",
  (file) => {
    const text = readFileSync(hashedFile(file), "latin1");
    expect(text.match(/[\x80-\xff].*/)?.[0]).toBeUndefined();
    expect(text.match(/^\/\/ (src\/cli|node_modules\/(yaml|re2js))\/.*/m)?.[0]).toBeUndefined();
  },
);
