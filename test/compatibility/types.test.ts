// Checks that programs that were written against the type declarations of each earlier release still compile.
import { expect, test } from "bun:test";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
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

/** Checks the declarations of c039e5f9 against an edited copy of the current ones. */
function compileEdited(before: string, after: string): ReturnType<typeof run> {
  const dir = projectOf(assignabilityPrograms("c039e5f9"));
  const file = `${dir}/node_modules/slotmesh/dist/index.d.ts`;
  const text = readFileSync(file, "utf8");
  expect(text).toContain(before);
  writeFileSync(file, text.replace(before, after));
  return compile(dir);
}

test.each([
  ["a removed export", "export type OnCrash", "export {};\ntype OnCrash", "OnCrash"],
  ["a removed option", "readonly downAfterMs?:", "readonly other?:", "SentinelsOptions"],
  ["a widened option", "allowEviction?: boolean", "allowEviction?: boolean | 1", "SlotMove"],
  ["a widened result", "now(): number", "now(): number | bigint", "EmbeddedClock"],
  ["a narrowed parameter", "drop(rate: number)", "drop(rate: 0 | 1)", "'drop'"],
  ["a new required member", "heal(): void;", "heal(): void; other(): void;", "EmbeddedCluster"],
  ["a poorer result of a function", "Promise<EmbeddedServer>;", "Promise<NodeHandle>;", "NodeHandle"],
])("the check detects %s", async (_, before, after, name) => {
  expect(await compileEdited(before, after)).toMatchObject({
    code: 1,
    output: expect.stringContaining(name),
  });
});

test.each([
  [
    "a richer result of a function",
    "Promise<EmbeddedServer>;",
    "Promise<EmbeddedServer & { other(): void }>;",
  ],
  ["a new member that is assumed present", "export interface FakeTime {", "$& other(): void;"],
])("the check accepts %s", async (_, before, after) => {
  const { code, output } = await compileEdited(before, after);
  expect(code, output).toBe(0);
});

test("no declaration file contains `any`", () => {
  const files = readdirSync(`${CHECKOUT}/dist`).filter((file) => /\.d\.c?ts$/.test(file));
  expect(files).toHaveLength(6);
  for (const file of files) {
    const code = readFileSync(`${CHECKOUT}/dist/${file}`, "utf8").replaceAll(/\/\*.*?\*\/|\/\/[^\n]*/gs, "");
    expect(code.match(/^.*\bany\b.*$/gm), file).toBeNull();
  }
});

test("wrong uses of the clock and of a migration do not compile", async () => {
  await expectCompiles({
    "program.mts": `
      import { type EmbeddedClock, type SlotMove, startServer } from "slotmesh";
      import { server } from "slotmesh/intercept";
      declare const move: SlotMove;
      const { clock } = await startServer();
      // @ts-expect-error
      clock.freeze("yesterday", 5);
      // @ts-expect-error
      clock.freeze().nonsense;
      // @ts-expect-error
      server.clock.follow(5);
      // @ts-expect-error
      const own: EmbeddedClock = { ...clock, freeze: 5 };
      // @ts-expect-error
      move.slots[0].nothing;
      // @ts-expect-error
      const start: string = move.slots[0].start;
      // @ts-expect-error
      server.configure({ clock: "stopped" });`,
  });
});

test("a program of d4308903 reads the bounds of a migration's slots without a check", async () => {
  await expectCompiles({
    "program.mts": `
      import type { EmbeddedCluster, SlotMove } from "slotmesh";
      declare const move: SlotMove;
      const first: number = move.slots[0].start;
      const starts: number[] = move.slots.map((range) => range.start);
      const count: number = move.slots.reduce((sum, { start, end }) => sum + end - start + 1, 0);
      for (const range of move.slots) starts.push(range.start);
      const reshard: EmbeddedCluster["reshard"] = async ({ slots: [range] }) => void starts.push(range.end);`,
  });
});

// The stored declarations have `any` for these methods, so the comparison with them proves nothing.
test.each([[[]], [["--exactOptionalPropertyTypes"]]])(
  "a program of 027e3374 calls `freeze` and `follow` without a check, and implements or omits them (%j)",
  async (flags) => {
    const program = `
      import { type EmbeddedClock, type EmbeddedServer, startServer } from "slotmesh";
      import { server } from "slotmesh/intercept";
      import { vi } from "vitest";
      const handle: EmbeddedServer = await startServer();
      const clock: EmbeddedClock = handle.clock;
      await clock.freeze();
      await clock.freeze?.();
      if (clock.follow) await clock.follow();
      await server.clock.follow(() => 5);
      const hook: () => Promise<void> = clock.freeze;
      const freeze = (part: Pick<EmbeddedClock, "freeze">) => part.freeze();

      const plain: EmbeddedClock = { advance: async () => {}, reset: async () => {}, now: () => 0 };
      const full: EmbeddedClock = { ...plain, async freeze() {}, follow: async (now) => void now?.() };
      const mock: EmbeddedClock = { ...plain, freeze: vi.fn(), follow: vi.fn(async () => {}) };
      vi.spyOn(clock, "freeze").mockResolvedValue();
      class Plain implements EmbeddedClock { async advance() {} async reset() {} now() { return 0; } }
      class Full extends Plain implements EmbeddedClock { async freeze() {} async follow() {} }
      const start: typeof startServer = async () => ({ ...handle, clock: plain });`;
    await expectCompiles({ "program.mts": program }, flags);
  },
);

test("a program of c039e5f9 migrates ranges and databases, and nothing else", async () => {
  await expectCompiles({
    "program.mts": `
      import { type SlotMove, type SlotRange, startCluster } from "slotmesh";
      const cluster = await startCluster();
      const to = cluster.ownerOf({ database: 2 });
      const move: SlotMove = { slots: [{ database: 1 }, { start: 0, end: 9 }], to };
      const numbers: number[] = move.slots.map((each) => ("database" in each ? each.database : each.start));
      for (const each of move.slots)
        if ("database" in each) cluster.ownerOf(each);
        else each satisfies SlotRange;
      await cluster.reshard(move);
      // @ts-expect-error
      await cluster.reshard({ slots: [1], to });
      // @ts-expect-error
      await cluster.reshard({ slots: [{ start: 1 }], to });`,
  });
});
