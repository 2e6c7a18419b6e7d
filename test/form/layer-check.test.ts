// Runs the layer check of `bun run check` on a small source tree that breaks each rule with a type import.
import { expect, test } from "bun:test";
import { fileScope } from "../support/cleanup.ts";
import { run } from "../support/process.ts";
import { ROOT } from "../support/servers.ts";
import { tempDir } from "../support/temp.ts";

const scope = fileScope();

/** Importer, imported file, and the rule that the import breaks, if any. */
const IMPORTS: readonly (readonly [from: string, to: string, rule?: string])[] = [
  ["src/cli/a.ts", "src/resp/b.ts"],
  ["src/resp/a.ts", "src/io/b.ts", "import-against-layers"],
  ["src/unlisted/a.ts", "src/resp/b.ts", "folder-not-in-layers"],
  ["src/server/node.ts", "src/server/lifecycle/b.ts"],
  ["src/server/base/a.ts", "src/server/writes/b.ts", "import-against-layers"],
  ["src/server/lifecycle/a.ts", "src/server/node.ts", "server-imports-node"],
  ["src/server/migration/atomic/a.ts", "src/server/migration/atomic/b.ts"],
  [
    "src/server/migration/migrate/a.ts",
    "src/server/migration/atomic/b.ts",
    "migration-kinds-are-independent",
  ],
  ["assembly/heap/a.ts", "assembly/table/b.ts", "import-against-layers"],
  ["assembly/services/a.ts", "assembly/modules/sample/b.ts", "sample-kind-only-in-debug"],
  ["src/engine/a.ts", "assembly/abi.ts"],
  ["src/engine/b.ts", "assembly/table/b.ts", "only-constants-from-assembly"],
  ["src/dashboard/page/a.tsx", "src/cli/b.ts", "import-against-layers"],
  ["src/dashboard/a.ts", "src/dashboard/page/b.tsx", "page-runs-in-browser"],
  ["src/log/a.ts", "src/log/b.ts", "import-cycle"],
  ["src/log/b.ts", "src/log/a.ts"], // a cycle is reported once
];

test("the layer check fails on exactly the imports that break a rule", async () => {
  const cwd = tempDir(scope);
  for (const [, to] of IMPORTS) await Bun.write(`${cwd}/${to}`, "export type T = 1;\n");
  for (const [from, to] of IMPORTS) {
    const path = "../".repeat(from.split("/").length - 1) + to;
    await Bun.write(`${cwd}/${from}`, `import type { T as U } from "${path}";\nexport type T = U[];\n`);
  }
  await Bun.write(`${cwd}/src/rdb/a.ts`, 'export type { T } from "./missing.ts";\n');
  const command = [process.execPath, `${ROOT}node_modules/.bin/depcruise`, "src", "assembly"];
  const { code, stdout } = await run([...command, "--config", `${ROOT}.dependency-cruiser.js`], { cwd });
  const found = [...stdout.matchAll(/error ([\w-]+): (\S+)/g)].map(([, rule, from]) => `${rule} ${from}`);
  const expected = IMPORTS.flatMap(([from, , rule]) => (rule === undefined ? [] : `${rule} ${from}`));
  expect(found.toSorted()).toEqual([...expected, "unresolved-import src/rdb/a.ts"].toSorted());
  expect(code).not.toBe(0);
});
