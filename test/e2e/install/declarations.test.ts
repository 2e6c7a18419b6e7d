// Checks the package's type declarations: what they accept, and what they refuse.
import { expect, test } from "bun:test";
import { readdirSync, readFileSync } from "node:fs";
import { fileScope } from "../../support/cleanup.ts";
import { type Files, linkedProject } from "../../support/install/linked-project.ts";
import { run } from "../../support/process.ts";
import { ROOT } from "../../support/servers.ts";

const scope = fileScope();
const compilerOptions = {
  strict: true,
  module: "nodenext",
  target: "esnext",
  types: [],
  skipLibCheck: true,
};

const projectOf = (files: Files): string =>
  linkedProject(scope, { ...files, "tsconfig.json": JSON.stringify({ compilerOptions }) }, ROOT);

async function expectCompiles(files: Files): Promise<void> {
  const { code, output } = await run([process.execPath, "check", "--no-script"], { cwd: projectOf(files) });
  expect(code, output).toBe(0);
}

test("no declaration file contains `any`", () => {
  const files = readdirSync(`${ROOT}dist`).filter((file) => /\.d\.c?ts$/.test(file));
  expect(files).toHaveLength(6);
  for (const file of files) {
    const code = readFileSync(`${ROOT}dist/${file}`, "utf8").replaceAll(/\/\*.*?\*\/|\/\/[^\n]*/gs, "");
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

test("a program migrates ranges and databases, and nothing else", async () => {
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
