// Rules such as `+@read` are stored as written and carry no version: in settings, ACL files, redis.conf and backups,
// and between nodes during a rolling upgrade. A command that joins a category is gained by `+@category`, and one that
// leaves it by `-@category`. So no command may change its categories. categories.txt is ACL CAT of release 0.5.0.
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { fileScope } from "../support/cleanup.ts";
import { startSlotmesh } from "../support/servers.ts";

const scope = fileScope();

const recorded = new Map(
  readFileSync(join(import.meta.dirname, "categories.txt"), "utf8")
    .trim()
    .split("\n")
    .map((line) => line.split(" "))
    .map(([category, ...commands]) => [category!, commands]),
);
const recordedCommands = new Set([...recorded.values()].flat());

test("every command of the previous release has the same categories", async () => {
  const client = await (await startSlotmesh(scope)).connect();
  expect(await client.must("ACL", "CAT")).toEqual(expect.arrayContaining([...recorded.keys()]));
  for (const [category, commands] of recorded) {
    const members = (await client.must("ACL", "CAT", category)) as string[];
    expect(members.filter((name) => recordedCommands.has(name)).toSorted(), category).toEqual(commands);
  }
});

test("stored users gain no command that could have changed its category", async () => {
  const config = [
    "user waiter on nopass ~* +@blocking",
    "user reader on nopass ~* +@all -@write",
    "user writer on nopass ~* +@write",
  ];
  const client = await (await startSlotmesh(scope, {}, { config })).connect();
  const dryRun = (line: string) => client.ask("ACL", "DRYRUN", ...line.split(" "));
  for (const line of ["waiter BLPOP k 0", "reader VCARD k"]) expect(await dryRun(line), line).toBe("OK");
  for (const line of ["waiter WAIT 1 0", "waiter WAITAOF 1 1 0", "reader VREM k e", "writer CF.COMPACT k"])
    expect(await dryRun(line), line).toContain("has no permissions to run");
});
