// Interrupts the shutdown save of a large dataset with a second signal.
import { expect, test } from "bun:test";
import { readdirSync } from "node:fs";
import { fileScope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import { startSlotmesh } from "../../support/servers.ts";

const scope = fileScope();

test("SIGINT during the shutdown save makes the node remove the unfinished file and exit", async () => {
  const server = await startSlotmesh(scope, { save: "3600 1" });
  const client = await server.connect();
  const pairs = (from: number): string[] =>
    Array.from({ length: 10_000 }, (_, i) => [`{many}:${from + i}`, "x"]).flat();
  for (let from = 0; from < 200_000; from += 10_000) await client.ok("MSET", ...pairs(from));
  const signalledAtMs = Date.now();
  server.child.kill("SIGTERM");
  const isUnfinished = (): boolean => readdirSync(server.dir).some((name) => name.includes("tmp"));
  await eventually(isUnfinished, "the save has started");
  server.child.kill("SIGSTOP");
  // The node ignores a second signal that arrives within a second of the first.
  await eventually(() => Date.now() - signalledAtMs > 1100, "one second has passed");
  server.child.kill("SIGINT");
  server.child.kill("SIGCONT");
  expect((await server.child.exited).code).toBe(1);
  expect(readdirSync(server.dir).filter((name) => /dump\.rdb(?!\.lock)/.test(name))).toEqual([]);
}, 60_000);
