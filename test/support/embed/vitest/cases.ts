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
