// Checks that programs that were written against the type declarations of each earlier release still compile.
import { expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { fileScope } from "../support/cleanup.ts";
import { type Files, linkedProject } from "../support/install/linked-project.ts";
import { run } from "../support/process.ts";
import { assignabilityPrograms } from "./declarations.ts";
import { CHECKOUT, RELEASES } from "./subject.ts";

const scope = fileScope();
const compilerOptions = {
  strict: true,
  module: "nodenext",
  target: "esnext",
  types: [],
  skipLibCheck: true,
};

const projectOf = (files: Files): string =>
  linkedProject(scope, { ...files, "tsconfig.json": JSON.stringify({ compilerOptions }) }, CHECKOUT);

const compile = (cwd: string, flags: readonly string[] = []): ReturnType<typeof run> =>
  run([process.execPath, "check", "--no-script", ...flags], { cwd });

async function expectCompiles(files: Files, flags?: readonly string[]): Promise<void> {
  const { code, output } = await compile(projectOf(files), flags);
  expect(code, output).toBe(0);
}

test.each([...RELEASES])("the types are compatible with the declarations of %s", async (release) => {
  // Since b2bb7648, the options of a cluster accept an explicit `undefined`.
  const flags = release === "6c12dee" ? [] : ["--exactOptionalPropertyTypes"];
  await expectCompiles(assignabilityPrograms(release), flags);
});

test.each([
  ["a removed export", "export type OnCrash", "export {};\ntype OnCrash", "OnCrash"],
  ["a removed option", "readonly downAfterMs?:", "readonly other?:", "SentinelsOptions"],
  ["a widened option", "allowEviction?: boolean", "allowEviction?: boolean | 1", "SlotMove"],
  ["a widened result", "now(): number", "now(): number | bigint", "EmbeddedClock"],
  ["a narrowed parameter", "drop(rate: number)", "drop(rate: 0 | 1)", "'drop'"],
  ["a new required member", "heal(): void;", "heal(): void; other(): void;", "EmbeddedCluster"],
])("the check detects %s", async (_, before, after, name) => {
  const dir = projectOf(assignabilityPrograms("c039e5f9"));
  const file = `${dir}/node_modules/slotmesh/dist/index.d.ts`;
  writeFileSync(file, readFileSync(file, "utf8").replace(before, after));
  expect(await compile(dir)).toMatchObject({ code: 1, output: expect.stringContaining(name) });
});

test("a program of d4308903 reads the slots of a migration as ranges", async () => {
  await expectCompiles({
    "program.mts": `
      import type { EmbeddedCluster, SlotMove, SlotRange } from "slotmesh";
      declare const move: SlotMove;
      const ranges: readonly SlotRange[] = move.slots;
      const copy: SlotRange[] = [...move.slots];
      const first: number = move.slots[0].start;
      const starts: number[] = move.slots.map((range) => range.start);
      const count: number = move.slots.reduce((sum, { start, end }) => sum + end - start + 1, 0);
      for (const range of move.slots) starts.push(range.start);
      const reshard: EmbeddedCluster["reshard"] = async ({ slots: [range] }) => void starts.push(range.end);`,
  });
});

test("a program calls the added methods without a check", async () => {
  await expectCompiles({
    "program.mts": `
      import type { EmbeddedServer } from "slotmesh";
      import { server } from "slotmesh/intercept";
      declare const handle: EmbeddedServer;
      await handle.clock.freeze();
      await server.clock.follow(() => 5);
      server.configure({ clock: "frozen" });
      // @ts-expect-error
      server.configure({ clock: "stopped" });`,
  });
});

test("a program of c039e5f9 migrates ranges and databases, and nothing else", async () => {
  await expectCompiles({
    "program.mts": `
      import { type SlotMove, startCluster } from "slotmesh";
      const cluster = await startCluster();
      const to = cluster.ownerOf({ database: 2 });
      const move: SlotMove = { slots: [{ database: 1 }, { start: 0, end: 9 }], to };
      const numbers: number[] = move.slots.map((each) => ("database" in each ? each.database : each.start));
      await cluster.reshard(move);
      // @ts-expect-error
      await cluster.reshard({ slots: [1], to });
      // @ts-expect-error
      await cluster.reshard({ slots: [{ start: 1 }], to });`,
  });
});
