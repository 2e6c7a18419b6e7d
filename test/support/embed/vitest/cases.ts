// Provides the Vitest tests in this folder as the files of a user's project.
import { readFileSync } from "node:fs";
import type { Files } from "../../install/linked-project.ts";

/** The cases import the sources, so that the type check covers them. A project imports the package. */
const asProjectFile = (name: string): string =>
  readFileSync(new URL(`${name}.cases.ts`, import.meta.url), "utf8")
    .replaceAll(/"[./]+\/src\/embed\/vitest\/\w+\.ts"/g, '"slotmesh/vitest"')
    .replaceAll(/"[./]+\/src\/embed\/index\.ts"/g, '"slotmesh"');

export const FIXTURE_CASES: Files = {
  "lifecycle.test.ts": asProjectFile("lifecycle"),
  "clients.test.ts": asProjectFile("clients"),
};

/** Follows the advice of a refused `clock.advance`. Run it with `--sequence.concurrent`. */
export const adviceCase = (option: string): Files => ({
  "advice.test.ts": `
    import { test } from "slotmesh/vitest";
    import { describe, expect } from "vitest";
    describe.concurrent("a suite", () => {
      test("is refused", ({ server }) => expect(server.clock.advance(1)).rejects.toThrow("${option}"));
    });
    test("follows the advice", ${option}, ({ server }) => server.clock.advance(1));
    test("runs later", ({ server }) => server.command("PING"));`,
});
