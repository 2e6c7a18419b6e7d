// Tests which dump.rdb a replica has on disk after a full sync, depending on rdb-del-sync-files and
// repl-diskless-load. The replica is then killed and restarted without its master, so its keys show what
// dump.rdb contains.
import { describe, expect, test } from "bun:test";
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { fileScope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import { variants } from "../../support/repetitions.ts";
import { attachReplica } from "../../support/replication/replication.ts";
import { type Flags, type Server, startSlotmesh, startRedis } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const KEYS = 1000;

type Start = (flags?: Flags, dir?: string) => Promise<Server>;
const servers: readonly [string, Start][] = [
  ["redis-server", (flags = {}, dir = tempDir(scope)) => startRedis(scope, flags, { dir })],
  [
    "slotmesh",
    (flags, dir = tempDir(scope)) => startSlotmesh(scope, { "cluster-enabled": "no", ...flags }, { dir }),
  ],
];

/** Contents of dump.rdb after the sync: the master's data, the replica's earlier save, or no file. */
type RdbState = "synced" | "unchanged" | "absent";
const COUNTS: Readonly<Record<RdbState, number>> = { synced: KEYS, unchanged: 1, absent: 0 };

const cases: readonly { settings: Readonly<Record<string, string>>; hasData: boolean; rdbState: RdbState }[] =
  [
    { settings: { "rdb-del-sync-files": "no" }, hasData: false, rdbState: "synced" },
    { settings: { "rdb-del-sync-files": "no" }, hasData: true, rdbState: "synced" },
    { settings: { "rdb-del-sync-files": "yes" }, hasData: false, rdbState: "absent" },
    { settings: { "rdb-del-sync-files": "yes" }, hasData: true, rdbState: "absent" },
    { settings: { "rdb-del-sync-files": "yes", save: "3600 1000000" }, hasData: true, rdbState: "synced" },
    { settings: { "repl-diskless-load": "on-empty-db" }, hasData: false, rdbState: "unchanged" },
    { settings: { "repl-diskless-load": "on-empty-db" }, hasData: true, rdbState: "synced" },
    { settings: { "repl-diskless-load": "swapdb" }, hasData: true, rdbState: "unchanged" },
  ];

describe.each(variants(servers, 1))("%s", (_name, start) => {
  const named = cases.map((each) => {
    const settingsText = Object.entries(each.settings).flat().join(" ");
    return [
      `${settingsText}, ${each.hasData ? "replica has data" : "replica is empty"}: dump.rdb is ${each.rdbState}`,
      each,
    ] as const;
  });
  test.each(variants(named, 1, 3, 5, 7))("%s", async (_title, { settings, hasData, rdbState }) => {
    const [master, replica] = [await start({ "repl-diskless-sync-delay": 0 }), await start({ save: "" })];
    const writes = await master.connect();
    await writes.mustAll(Array.from({ length: KEYS }, (_, i) => ["SET", `key:${i}`, i]));
    const client = await replica.connect();
    await client.ok("SET", "old", 1);
    await client.ok("SAVE");
    if (!hasData) await client.must("DEL", "old");
    for (const [name, value] of Object.entries(settings)) {
      await client.ok("CONFIG", "SET", name, value);
      expect(await client.ask("CONFIG", "GET", name)).toEqual([name, value]);
    }

    await attachReplica(replica, master);
    // The RDB file can still have its temporary name when the link comes up.
    const isWritten = (): boolean => !readdirSync(replica.dir).some((name) => /temp-|\.tmp-/.test(name));
    await eventually(isWritten, "no temporary file remains");
    const path = join(replica.dir, "dump.rdb");
    if (rdbState === "absent") await eventually(() => !existsSync(path), "dump.rdb is deleted");
    await replica.stop("SIGKILL");
    expect(existsSync(path)).toBe(rdbState !== "absent");
    const again = await (await start({ save: "" }, replica.dir)).connect();
    expect(await again.ask("DBSIZE")).toBe(COUNTS[rdbState]);
  });
});
