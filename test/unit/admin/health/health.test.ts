import { expect, test } from "bun:test";
import { healthOf, isInSync, isLasting, STOPPED_BY_SAVE } from "../../../../src/admin/health/health.ts";
import { measureHealth } from "../../../../src/admin/health/measure.ts";

type Values = Record<string, string | number>;

const info = (values: Values) => new Map(Object.entries(values).map(([name, value]) => [name, `${value}`]));
const master = (changes: Values = {}) =>
  info({ role: "master", master_replid: "a", master_repl_offset: 100, ...changes });
const replica = (changes: Values = {}) => master({ role: "slave", master_link_status: "up", ...changes });
const indexes = (indexing: number, outOfMemory: number) => ({
  search_number_of_active_indexes_indexing: indexing,
  search_number_of_indexes_out_of_memory: outOfMemory,
});

test.each<[string, Values, string | undefined, "behind" | "in sync" | "lasting"]>([
  ["the master's offset", {}, undefined, "in sync"],
  ["a later offset", { master_repl_offset: 101 }, undefined, "in sync"],
  ["one byte less", { master_repl_offset: 99 }, "lagging", "behind"],
  ["another history", { master_replid: "b" }, "disconnected", "behind"],
  ["a link that is down", { master_link_status: "down" }, "disconnected", "behind"],
  ["a full sync", { master_link_status: "down", master_sync_in_progress: 1 }, "full-sync", "behind"],
  ["a load", { loading: 1 }, "loading", "behind"],
  ["no place on the in-sync list", { in_sync_joining: 1 }, "unlisted", "behind"],
  ["an AOF error", { aof_last_write_status: "err" }, "persistence", "lasting"],
  ["a nodes.conf error", { cluster_config_last_write_status: "err" }, "persistence", "lasting"],
  ["a failed save", { [STOPPED_BY_SAVE]: 1 }, "persistence", "lasting"],
  ["a harmless failed save", { rdb_last_bgsave_status: "err" }, undefined, "in sync"],
  ["an unfinished index", indexes(1, 0), "indexing", "in sync"],
  ["an index without memory", indexes(1, 1), "index-memory", "lasting"],
])("a replica with %s", (_, changes, kind, state) => {
  const health = healthOf(replica(changes), master());
  expect<string | undefined>(health.problem?.kind).toBe(kind);
  expect([isInSync(health), isLasting(health)]).toEqual([state !== "behind", state === "lasting"]);
});

test("an index that lacks memory on the master too is no problem", () => {
  expect(healthOf(replica(indexes(1, 1)), master(indexes(1, 1))).problem).toBeUndefined();
  expect(healthOf(master(indexes(1, 1))).problem).toBeUndefined();
  expect(healthOf(master(indexes(2, 1))).problem?.kind).toBe("indexing");
});

test("a silent link and a sync error are named", () => {
  const silent = replica({ master_repl_offset: 40, master_last_io_seconds_ago: 50 });
  expect(healthOf(silent, master())).toEqual({
    lagBytes: 60,
    problem: { kind: "lagging", text: "is 60 B behind its master, and its replication link is silent" },
  });
  const { text } = healthOf(replica({ master_sync_error: "bad \x1b[2J" })).problem!;
  expect(text).toStartWith("cannot sync with its master: bad ");
  expect(text).not.toContain("\x1b");
});

test("a replica that follows a busy master is healthy, and one that stays behind is not", async () => {
  const behind = replica({ master_repl_offset: 40 });
  expect(await measureHealth(behind, master(), async () => replica())).toEqual({
    problem: undefined,
    lagBytes: 0,
  });
  expect((await measureHealth(behind, master(), async () => behind)).lagBytes).toBe(60);
});
