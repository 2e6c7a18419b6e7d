// Checks the choice of ports on a system that reserves some of them.
import { expect, test } from "bun:test";
import { run } from "../../support/process.ts";
import { ROOT } from "../../support/servers.ts";

test("a random port that is reserved is replaced, and an explicit port fails with the cause", async () => {
  const result = await run(["node", `${ROOT}test/support/embed/reserved-ports.mjs`]);
  expect(result).toMatchObject({ code: 0, output: "done\n" });
});
