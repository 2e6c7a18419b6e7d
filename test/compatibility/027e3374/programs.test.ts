// Checks that the library API that release 027e3374 added still works.
import { expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { freePort } from "../../support/ports.ts";
import { runProgram } from "../subject.ts";

const scope = fileScope();

test("a program that uses the library runs under Node", async () => {
  const ended = await runProgram(scope, "node", `${import.meta.dir}/library.mjs`, [await freePort()]);
  expect(ended).toMatchObject({ code: 0, output: "done\n" });
});
