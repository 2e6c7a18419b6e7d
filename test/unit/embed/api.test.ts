// Tests src/embed/api.ts. Its files are published as the package's type declarations, so they must match the
// library's exports.
import { expect, test } from "bun:test";
import type * as api from "../../../src/embed/api.ts";
import * as library from "../../../src/embed/index.ts";
import { libraryDeclarations } from "../../../src/tooling/declarations.ts";

type Same<A, B> = (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : never;

test("the library's exports match its declarations", () => {
  const isSame: Same<typeof library.startServer, typeof api.startServer> &
    Same<typeof library.openServer, typeof api.openServer> &
    Same<typeof library.startCluster, typeof api.startCluster> &
    Same<typeof library.startSentinels, typeof api.startSentinels> = true;
  const error: api.StartError = new library.StartError("why");
  expect([isSame, error.name]).toEqual([true, "StartError"]);
  const text = libraryDeclarations();
  const declared = [...text.matchAll(/^export declare (?:class|function) (\w+)/gm)].map(([, name]) => name);
  expect(declared.toSorted()).toEqual(Object.keys(library).toSorted());
  expect(text).not.toContain("import ");
});
