// Compares the ACL rules for databases with Valkey 9.1. docs/developers/differences.md lists the differences.
import { describe, expect, test } from "bun:test";
import { splitWords } from "../../../src/base/words.ts";
import { hasPeer } from "../../support/peers.ts";
import type { Plain } from "../../support/resp.ts";
import type { Server } from "../../support/servers.ts";
import type { ClientGroup } from "../harness/client-group.ts";
import { expectSameDialogue } from "../harness/dialogue.ts";
import { useServerPair } from "../harness/server-pair.ts";

const requests = (text: string) => text.split(/;\s+/).map((line) => splitWords(line)!);
const send = (group: ClientGroup, name: string, text: string) => group.exchange(name, ...requests(text));
const define = (rules: string): string => `ACL SETUSER u reset on nopass ${rules}`;
const ALL = "~* &* +@all";
const DENIED = "NOPERM No permissions to access database";

/** Returns the replies, with an error as its text. */
async function repliesOf(server: Server, text: string): Promise<string[]> {
  const client = await server.connect();
  const replies = await client.pipeline(requests(text));
  client.close();
  return replies.map(({ raw }) => String(raw).slice(1).trim());
}

describe.skipIf(!hasPeer("valkey"))("Valkey 9.1", () => {
  const pair = useServerPair("alone", "valkey");

  /** `admin` defines the user, and `user` logs in while it is on database 0. Also compares ACL LOG. */
  const expectSame = (rules: string, dialogue: (group: ClientGroup) => Promise<void>): Promise<void> =>
    expectSameDialogue(pair.servers, { admin: 2, user: 2 }, async (group) => {
      group.mask(/ script: (\w{40}, )?on @user_script:1\./g, "");
      group.mask(/\$11\\r\\nage-seconds.*?timestamp-last-updated\\r\\n:\d+/g, "");
      await send(group, "admin", `${define(rules)}; ACL LOG RESET`);
      await send(group, "user", "AUTH u x");
      await dialogue(group);
      await send(group, "admin", "ACL LOG 100");
    });

  test.each([2, 3] as const)("rules are parsed and described alike in RESP%d", (protocol) =>
    expectSameDialogue(pair.servers, { a: protocol }, async (group) => {
      group.mask(/%7.*?modules.*args\\r\\n\*0/g, "");
      group.mask(/\$\d+\\r\\nuser default [^\\]*/g, "");
      const valid = `db=3,1,2,1; DB=16; db=2147483647; db=01,+2,-0; "db= 1"; db=1 db=2; alldbs db=1; resetdbs;
        RESETDBS db=2; db=1 (+get); (db=1 +get ~*) (resetdbs); db=1 (db=2) clearselectors`;
      for (const rules of valid.split(/;\s+/))
        await send(group, "a", `${define(rules)}; ACL GETUSER u; ACL LIST`);
      const invalid = `db= db=, db=1, db=,1 db=1,,2 db=a db=1,a db=0x1 db=1.0 "db=1 " db+=1 db db=-1 db=2147483648
        db=99999999999999999999 (db=-1)`;
      for (const rule of splitWords(invalid)!) await group.exchange("a", ["ACL", "SETUSER", "u", rule]);
      await send(group, "a", "ACL GETUSER u");
    }),
  );

  test.each([
    [
      "a login on a forbidden database",
      "db=1",
      "GET a; GET a; DBSIZE; SCAN 0; WATCH a; PING; SELECT 1; GET a",
    ],
    [
      "SELECT",
      "db=1,3",
      "SELECT 0; SELECT 2; SELECT 3; SELECT 16; SELECT -1; SELECT 02; SET a 1; RESET; GET a",
    ],
    ["SWAPDB", "db=1,2", "SWAPDB 1 2; SWAPDB 1 3; SWAPDB 4 1; SWAPDB 3 16; SWAPDB 3 x"],
    ["MOVE", "db=0,1", "SET a 1; MOVE a 2; MOVE a 16; MOVE a 1"],
    ["COPY", "db=0,1", "SET a 1; COPY a b; COPY a b DB 1; COPY a b DB 16; COPY a b DB"],
    ["flushes", "db=0", "FLUSHDB; FLUSHALL; FLUSHALL ASYNC"],
    ["FLUSHALL with each database", `db=${[...Array(16).keys()].join()}`, "FLUSHALL"],
    ["reset and alldbs", "db=1 alldbs", "GET a; SELECT 5; FLUSHALL"],
    ["no database", "resetdbs", `PUBLISH c m; SELECT 0; EVAL "return 1" 0; FUNCTION FLUSH; SCRIPT EXISTS x`],
    [
      "MULTI",
      "db=1",
      "MULTI; SELECT 1; GET a; EXEC; MULTI; SELECT 2; GET a; EXEC; MULTI; SELECT 99; GET a; EXEC",
    ],
    [
      "scripts",
      "db=0,1",
      `EVAL "redis.call('select', 1) return redis.call('incr', 'a')" 0; EVAL "return redis.call('select', 2)" 0;
      EVAL "return redis.pcall('flushall')" 0; EVAL "return redis.acl_check_cmd('select', '2')" 0`,
    ],
    ["SORT", "db=0 resetkeys ~a (db=1 ~* +@all)", "SELECT 1; SORT a BY w*; SELECT 0; SORT a"],
  ])("%s", (_name, rules, text) => expectSame(`${ALL} ${rules}`, (group) => send(group, "user", text)));

  test("one selector must allow the database, the command and the keys", () =>
    expectSame("db=0 ~a +@all -set (db=1 ~* +@all)", async (group) => {
      await send(group, "user", "GET a; GET b; SET a 1; SWAPDB 0 1; SELECT 1; SET b 1");
      await send(group, "user", "MULTI; SELECT 0; GET b; EXEC; MULTI; SELECT 0; DISCARD; GET b");
      await send(group, "user", `EVAL "redis.call('select', 0) return redis.call('get', 'b')" 0`);
      await send(group, "admin", "ACL DRYRUN u GET b; ACL DRYRUN u SELECT 2; SELECT 2; ACL DRYRUN u Get b");
    }));

  test("a change of the rules reaches queued, blocked and watching clients", () =>
    expectSame(`${ALL} db=0`, async (group) => {
      await send(group, "user", "MULTI; GET a; SELECT 0; PING");
      await send(group, "admin", "ACL SETUSER u db=1");
      await send(group, "user", "EXEC; GET a; SELECT 1; WATCH a");
      await send(group, "admin", "ACL SETUSER u db=2");
      await send(group, "user", "MULTI; EXEC; SELECT 2");
      await group.block("user", ["BLPOP", "list", "0"]);
      await send(group, "admin", "ACL SETUSER u db=3; SELECT 2; RPUSH list x; LLEN list");
    }));

  test("the same commands need the selected database, and all databases", async () => {
    const clients = await Promise.all([pair.servers.theirs.connect(), pair.servers.ours.connect()]);
    const [theirNames, ourNames] = (await Promise.all(
      clients.map((c) => c.must("COMMAND", "LIST")),
    )) as string[][];
    const names = theirNames!.filter((name) => ourNames!.includes(name)).toSorted();
    const infos = (await clients[0].must("COMMAND", "INFO", ...names)) as Plain[][];
    const runs = names.map((name, i) => {
      const words = name.split("|");
      const count = Math.abs(infos[i]![1] as number) - words.length;
      return ["ACL", "DRYRUN", "u", ...words, ...Array<string>(count).fill("1")];
    });
    async function deniedOnlyHere(rules: string): Promise<string> {
      const [theirs, ours] = await Promise.all(
        clients.map(async (client) => {
          await client.ok(...requests(define(`${ALL} ${rules}`))[0]!);
          const replies = await client.pipeline(runs);
          return names.filter((_, i) => String(replies[i]!.raw).includes("access database"));
        }),
      );
      expect(theirs!.filter((name) => !ours!.includes(name))).toEqual([]);
      return ours!.filter((name) => !theirs!.includes(name)).join(" ");
    }
    // These commands show or delete the keys of every database.
    expect(await deniedOnlyHere("db=0,1")).toBe(
      "cluster|flushslot cluster|syncslots commandlog|get debug monitor psync slowlog|get sync",
    );
    // The additional commands read the selected database.
    expect(await deniedOnlyHere("db=1")).toBe(
      "cluster|countkeysinslot cluster|getkeysinslot cluster|syncslots commandlog|get copy debug monitor move psync slowlog|get sync",
    );
  });

  test.each([
    ["MOVE from a forbidden database", "MOVE a 1", "1"],
    ["COPY from a forbidden database", "COPY a b DB 1", "1"],
    ["COPY with DB after REPLACE", "SELECT 1; SET a 1; COPY a b REPLACE DB 2", "1"],
    ["COPY with a second DB", "SELECT 1; SET a 1; COPY a b DB 1 DB 2", "1"],
    ["a forged keyspace notification", "PUBLISH __keyevent@0__:del a", "0"],
  ])("only slotmesh refuses %s", async (_name, text, theirReply) => {
    const all = `FLUSHALL; SET a 1; ${define(`${ALL} db=1`)}; AUTH u x; ${text}`;
    expect((await repliesOf(pair.servers.theirs, all)).at(-1)).toBe(theirReply);
    expect((await repliesOf(pair.servers.ours, all)).at(-1)).toBe(DENIED);
  });

  test("a user without rules for databases is described as in Redis", async () => {
    const replies = await repliesOf(
      pair.servers.ours,
      `${define("db=1 alldbs (alldbs)")}; ACL GETUSER u; ACL LIST`,
    );
    expect(replies.join()).not.toMatch(/alldbs|databases/);
  });
});
