// What a whole node adds to time series: directives, propagation, events, blocking reads and the combining of series.
import "../../support/debug-engine.ts";
import { expect } from "bun:test";
import { readFileSync } from "node:fs";
import { ROOT } from "../../support/servers.ts";
import type { Server } from "../whole/server.ts";
import {
  attachReplica,
  connect,
  killAndRestart,
  scenario,
  startStandalone,
  untilCaughtUp,
  untilInfo,
} from "../whole/steps.ts";

type Caller = Pick<Server, "call">;

const flatText = (reply: unknown): string => [reply].flat(Infinity).join(", ");

async function send(caller: Caller, line: string): Promise<string> {
  const [name, ...args] = line.split(" ");
  return flatText(await caller.call(name!, ...args));
}

/** Each run leaves over 1 GB of garbage, which would otherwise pile up across scenarios and seeds. */
const largeScenario: typeof scenario = (name, body) =>
  scenario(name, (sim) => {
    Bun.gc(true);
    return body(sim);
  });

async function check(
  caller: Caller,
  steps: readonly (readonly [request: string, reply: string])[],
): Promise<void> {
  for (const [request, reply] of steps) expect(await send(caller, request), request).toBe(reply);
}

scenario("the first example of the time series' page runs as printed", async (sim) => {
  const example = readFileSync(`${ROOT}docs/developers/time-series.md`, "utf8").split("```")[1]!;
  const lines = example.trim().split("\n");
  await check(
    await startStandalone(sim, 1),
    lines.map((line) => line.split(/ {2,}/) as [string, string]),
  );
});

scenario(
  "a replica and a restart build the master's series, whatever their own settings and clocks",
  async (sim) => {
    const master = await startStandalone(sim, 1, { appendonly: "yes", appendfsync: "always" });
    const replica = await startStandalone(sim, 2, {
      "ts-compaction-policy": "min:1s:0d",
      "ts-retention-policy": 1,
    });
    await attachReplica(sim, replica, master);
    await master.must(
      "CONFIG",
      "SET",
      "ts-compaction-policy",
      "max:10m:1h;avg:60s:0m:5m",
      "ts-duplicate-policy",
      "sum",
    );
    await check(master, [
      ["CONFIG GET ts-compaction-policy", "ts-compaction-policy, max:10m:1h;avg:1M:0d:5m"],
      ["TS.ADD a 1 1 LABELS RETENTION 500", "1"],
      ["TS.MADD a 1 2 missing 1 1 a 20 0", "1, -ERR TSDB: the key is not a TSDB key, 20"],
      ["TS.MRANGE - + FILTER aggregation=MAX", "a_MAX_10, 0, 3"],
      ["DEL a", "1"],
      ["TS.ADD a 30 7", "30"],
      ["TS.RANGE a_MAX_10 - + LATEST", "0, 3, 30, 7"],
      ["SET b_AVG_60000_5 text", "OK"],
      ["TS.ADD b 1 1", "-ERR TSDB: a key of ts-compaction-policy exists, and is not a TSDB key"],
      ["EXISTS b b_MAX_10", "0"],
    ]);
    for (const line of [
      "TS.ADD a * 1",
      "TS.ADD a * 2 ON_DUPLICATE MIN",
      "TS.MADD a * 3",
      "TS.INCRBY c 1",
      "TS.DECRBY c 3",
    ])
      expect(await send(master, line)).toMatch(/^\d{13}$/);
    const digest = await master.must("DEBUG", "DIGEST");
    await untilCaughtUp(sim, replica, master);
    expect(await replica.must("DEBUG", "DIGEST")).toBe(digest);
    await killAndRestart(sim, master);
    expect(await master.must("DEBUG", "DIGEST")).toBe(digest);
  },
);

largeScenario("a restart keeps a series that the largest request has created", async (sim) => {
  const server = await startStandalone(sim, 1, { appendonly: "yes", "auto-aof-rewrite-percentage": 0 });
  await server.must("TS.CREATE", "k", "LABELS", "a", "x".repeat(64 * 2 ** 20 - "kLABELSa".length));
  await server.must("WAITAOF", 1, 0, 0);
  await killAndRestart(sim, server);
  expect(await server.must("EXISTS", "k")).toBe(1);
});

scenario("a write to a source notifies and unwatches its destination", async (sim) => {
  const server = await startStandalone(sim, 1, { "notify-keyspace-events": "Ed" });
  const [listener, watcher] = [await connect(server), await connect(server)];
  const events: string[] = [];
  listener.onPush = (push) => void events.push(flatText(push).replace(/.*:ts\.(.*), /, "$1 "));
  await listener.must("PSUBSCRIBE", "__keyevent@0__:*");
  for (const line of [
    "TS.ADD a 1 1",
    "TS.CREATE d",
    "TS.CREATERULE a d AGGREGATION sum 10",
    "TS.INCRBY a 1 TIMESTAMP 2",
  ])
    await send(server, line);
  await watcher.must("WATCH", "d");
  for (const line of ["TS.MADD a 10 1", "TS.ALTER a", "TS.DELETERULE a d", "TS.DEL a - +"])
    await send(server, line);
  await watcher.must("MULTI");
  expect(await watcher.call("EXEC")).toBeNull();
  const expected =
    "add a,create d,createrule:src a,createrule:dest d,incrby a,add:dest d,add a,alter a,deleterule:src a,deleterule:dest d,del a";
  await sim.until("the events", () => events.length >= expected.split(",").length);
  expect(events.join()).toBe(expected);
});

scenario("TS.READ waits for enough samples, and returns what exists after its timeout", async (sim) => {
  const server = await startStandalone(sim, 1);
  const [tail, patient] = [await connect(server), await connect(server)];
  await patient.must("SELECT", 1);
  await send(patient, "TS.ADD a 7 7");
  await send(server, "TS.ADD a 1 1");
  const replies = [
    send(tail, "TS.READ a $ BLOCK 0 2 MAX_COUNT 2"),
    send(patient, "TS.READ a + BLOCK 2000 5"),
  ];
  await untilInfo(sim, server, "clients", "blocked_clients", "2");
  await send(server, "TS.ADD a 2 2");
  await send(server, "TS.MADD a 3 3 a 4 4");
  expect(await Promise.all(replies)).toEqual(["2, 2, 3, 3", "7, 7"]);

  const renamed = send(tail, "TS.READ b - BLOCK 0 1 MAX_COUNT 1");
  await untilInfo(sim, server, "clients", "blocked_clients", "1");
  await send(server, "RENAME a b");
  expect(await renamed).toBe("1, 1");
});

scenario(
  "TS.READ returns no samples after its timeout if the user has lost access meanwhile",
  async (sim) => {
    const server = await startStandalone(sim, 1);
    const reader = await connect(server);
    await send(server, "ACL SETUSER ann on nopass ~* +@all");
    await send(reader, "AUTH ann any");
    const reply = send(reader, "TS.READ a - BLOCK 2000 5");
    await untilInfo(sim, server, "clients", "blocked_clients", "1");
    await send(server, "ACL SETUSER ann resetkeys");
    await send(server, "TS.ADD a 1 1");
    expect(await reply).toStartWith("-NOPERM");
  },
);

scenario("series are joined and reduced by their times", async (sim) => {
  await check(await startStandalone(sim, 1), [
    ["TS.CREATE a LABELS site oslo", "OK"],
    ["TS.CREATE b LABELS site oslo rack 1", "OK"],
    ["TS.MADD a 1 0.5 a 2 nan a 4294967297 1e16 b 1 2 b 3 4", "1, 2, 4294967297, 1, 3"],
    ["TS.NREVRANGE 2 a b - + COUNT 3", "4294967297, 1E16, NaN, 3, NaN, 4, 2, NaN, NaN"],
    ["TS.NRANGE 2 a b 0 9 AGGREGATION count,min sum 10", "0, 1, 5E-1, 6"],
    ["TS.MRANGE 0 9 FILTER site=oslo GROUPBY site REDUCE avg", "site=oslo, 1, 1.25, 2, NaN, 3, 4"],
    ["TS.MREVRANGE 3 9 SELECTED_LABELS rack EXCLUDEEMPTY FILTER site=oslo", "b, rack, 1, 3, 4"],
    ["TS.QUERYLABELS LABELS", "rack, site"],
    ["TS.ADD a 5 .5", "-ERR TSDB: invalid value"],
    ["TS.MGET FILTER rack!=1", "-ERR TSDB: please provide at least one matcher"],
    ["ACL SETUSER default resetkeys ~a", "OK"],
    ["TS.QUERYLABELS LABELS", "site"],
    ["TS.QUERYINDEX site=oslo", "a, b"],
    ["ACL SETUSER default -keys -scan", "OK"],
    ["TS.QUERYINDEX site=oslo", "a"],
    ["TS.MGET FILTER site=oslo rack=", "a, 4294967297, 1E16"],
    [
      "TS.MGET FILTER site=oslo",
      "-NOPERM TSDB: current user doesn't have read permission to one or more keys that match the specified filter",
    ],
  ]);
});

largeScenario("a long selected label is not read again for each label of a series", async (sim) => {
  const server = await startStandalone(sim, 1);
  const labels = Array.from({ length: 10_000 }, (_, i) => [`label${i}`, "v"]).flat();
  await server.must("TS.CREATE", "k", "LABELS", ...labels);
  // Reading these names once per label would exceed the test's timeout.
  const absent = Array.from({ length: 49 }, () => "X".repeat(2 ** 20));
  const reply = await server.must("TS.MGET", "SELECTED_LABELS", ...absent, "LABEL7", "FILTER", "label0=v");
  expect(flatText(reply)).toEndWith("label7, v");
});

scenario(
  "ts-compaction-policy refuses a long key, and a snapshot needs no memory for its destinations",
  async (sim) => {
    const server = await startStandalone(sim, 1, {
      "memory-ceiling": "16mb",
      "rdb-key-save-delay": 1_000_000,
      "ts-compaction-policy": "sum:1s:0d",
    });
    server.process!.readingMs = 0.1; // a snapshot reads the clock after each slot
    await check(server, [
      [`TS.ADD ${"k".repeat(4000)} 1 1`, "1"],
      [`TS.ADD ${"k".repeat(4001)} 1 1`, "-ERR TSDB: ts-compaction-policy needs a key of at most 4000 bytes"],
    ]);
    let count = 0;
    while ((await server.call("SET", count, "x".repeat(30_000))) === "OK") count++;
    await server.must("BGSAVE");
    expect(await server.call("RENAME", 1, "k".repeat(7_000_000))).toStartWith("-OOM");
  },
);

largeScenario("TS.DELETERULE has the size limit of the other requests", async (sim) => {
  const server = await startStandalone(sim, 1);
  await server.must("TS.CREATE", "k");
  expect(await server.call("TS.DELETERULE", "k", "d".repeat(64 * 2 ** 20))).toContain("exceed");
});

scenario("TS.NRANGE with LATEST needs no memory for each repetition of a key", async (sim) => {
  const server = await startStandalone(sim, 1, { "memory-ceiling": "16mb" });
  await check(server, [
    ["TS.CREATE k", "OK"],
    ["TS.CREATE d CHUNK_SIZE 48 UNCOMPRESSED", "OK"],
    ["TS.CREATERULE k d AGGREGATION sum 1", "OK"],
  ]);
  await server.must("TS.MADD", ...Array.from({ length: 9001 }, (_, time) => ["k", time, 1]).flat());
  const keys = Array.from({ length: 5000 }, () => "d");
  const reply = await server.must("TS.NRANGE", keys.length, ...keys, 9000, "+", "LATEST");
  expect(flatText(reply)).toBe(flatText([9000, keys.map(() => 1)]));
});

scenario("a late sample is refused only if a rule would need expired samples for it", async (sim) => {
  await check(await startStandalone(sim, 1), [
    ["TS.CREATE k RETENTION 50", "OK"],
    ["TS.CREATE last", "OK"],
    ["TS.CREATERULE k last AGGREGATION last 1000", "OK"],
    ["TS.MADD k 0 100 k 990 2 k 980 7", "0, 990, 980"],
    ["TS.GET last LATEST", "0, 2"],
    // The bucket has expired in the destination too.
    ["TS.CREATE long RETENTION 1500", "OK"],
    ["TS.CREATE short RETENTION 10", "OK"],
    ["TS.CREATERULE long short AGGREGATION sum 1000", "OK"],
    ["TS.MADD long 900 1 long 1100 1 long 2100 1 long 950 7", "900, 1100, 2100, 950"],
    ["TS.RANGE short - +", "1000, 1"],
    // The bucket is older than the rule.
    ["TS.CREATE sum", "OK"],
    ["TS.CREATERULE k sum AGGREGATION sum 1000", "OK"],
    ["TS.ADD k 1000 1", "1000"],
    [
      "TS.ADD k 995 7",
      "-ERR TSDB: a compaction rule cannot apply this change, because samples that its bucket needs may have expired: give the series a longer retention for its future buckets",
    ],
    ["TS.RANGE sum - +", ""],
  ]);
});
