// Compares INFO and MEMORY STATS with redis-server. Monitoring tools depend on the field names.
import { expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import { parseInfo } from "../../support/info.ts";
import { attachReplica } from "../../support/replication/replication.ts";
import { encodeRequest } from "../../support/resp.ts";
import { type Server, startSlotmesh, startRedis } from "../../support/servers.ts";

const scope = fileScope();
const startBoth = (): Promise<Server[]> =>
  Promise.all([startRedis(scope), startSlotmesh(scope, { "cluster-enabled": "no" })]);

const OMITTED: Readonly<Record<string, readonly string[]>> = {
  "there are no I/O threads": [
    "io_threaded_total_prefetch_batches",
    "io_threaded_total_prefetch_entries",
    "master_client_io_thread",
  ],
  "the event loop belongs to the runtime, and nodes may share it": [
    "eventloop_cycles",
    "eventloop_cycles_with_clients_processing",
    "eventloop_duration_sum",
    "instantaneous_eventloop_cycles_per_sec",
    "instantaneous_eventloop_duration_usec",
  ],
  "the Keysizes histograms would add work to every write": ["db0_distrib_strings_sizes"],
};

/** Returns the field names of a master and its replica. */
async function fieldNames(start: () => Promise<Server>): Promise<Set<string>> {
  const [master, replica] = await Promise.all([start(), start()]);
  await (await master.connect()).ok("SET", "k", "v");
  await attachReplica(replica, master);
  const texts = await Promise.all(
    [master, replica].map(async (server) => (await server.connect()).text("INFO", "all")),
  );
  const names = [...parseInfo(texts.join("")).keys()];
  return new Set(names.filter((name) => !/^(cmdstat|errorstat|latency_percentiles)_/.test(name)));
}

test("INFO has all of Redis's fields except the listed ones, in the same order", async () => {
  const flags = { "cluster-enabled": "no", appendonly: "yes", "repl-diskless-sync-delay": 0 };
  const theirs = await fieldNames(() => startRedis(scope, flags));
  const ours = await fieldNames(() => startSlotmesh(scope, flags));
  expect([...theirs.difference(ours)].toSorted()).toEqual(Object.values(OMITTED).flat().toSorted());
  expect([...ours].filter((name) => theirs.has(name))).toEqual([...theirs].filter((name) => ours.has(name)));
});

test("MEMORY STATS has Redis's fields, in the same order", async () => {
  const [theirs, ours] = await Promise.all(
    (await startBoth()).map(async (server) => {
      const client = await server.connect();
      await client.ok("SET", "k", "v");
      const { value } = await client.reply("MEMORY", "STATS");
      if (value.kind !== "array") throw new Error("MEMORY STATS did not return an array");
      return value.items.map((item, i) =>
        i % 2 === 0 && item.kind === "bulk" ? String(item.bytes) : item.kind,
      );
    }),
  );
  expect(ours).toEqual(theirs!);
});

test("INFO counts blocked clients and blocked clients with a timeout", async () => {
  const [theirs, ours] = await Promise.all(
    (await startBoth()).map(async (server) => {
      const [client, ...waiting] = await Promise.all(Array.from({ length: 5 }, () => server.connect()));
      const requests = [["BLPOP", "l", "0"], ["BLPOP", "l", "100"], ["XREAD", "BLOCK", "100000", "STREAMS", "s", "$"], ["WAIT", "1", "0"]]; // prettier-ignore
      for (const [i, request] of requests.entries()) waiting[i]!.write(encodeRequest(request));
      let text = "";
      const wait = async (): Promise<boolean> =>
        (text = await client!.text("INFO", "clients")).includes("blocked_clients:4\r");
      await eventually(wait, "all four clients are blocked");
      return /clients_in_timeout_table:\d+/.exec(text)?.[0];
    }),
  );
  expect(ours).toBe(theirs!);
});

test("expired_keys counts the writes whose expiry time has passed", async () => {
  const [theirs, ours] = await Promise.all(
    (await startBoth()).map(async (server) => {
      const client = await server.connect();
      await client.ok("SET", "k", "v");
      const { value } = await client.reply("DUMP", "k");
      await client.ok("RESTORE", "r", 1, value.kind === "bulk" ? value.bytes : "", "ABSTTL");
      for (const key of ["k", "none"]) await client.ok("SET", key, "v", "PXAT", 1);
      await client.must("INCREX", "n", "PXAT", 1);
      return parseInfo(await client.text("INFO", "stats")).get("expired_keys");
    }),
  );
  expect(ours).toBe(theirs!);
  expect(ours).toBe("4");
});

test("INFO commandstats counts the entries of each command in the slow log", async () => {
  const [theirs, ours] = await Promise.all(
    (await startBoth()).map(async (server) => {
      const client = await server.connect();
      await client.ok("CONFIG", "SET", "slowlog-log-slower-than", 0);
      await client.mustAll([
        ["GET", "k"],
        ["GET", "k"],
        ["CONFIG", "SET", "slowlog-log-slower-than", -1],
        ["GET", "k"],
        ["ECHO", "x"],
      ]);
      const fields = parseInfo(await client.text("INFO", "commandstats"));
      return ["get", "echo"].map((name) =>
        fields.get(`cmdstat_${name}`)!.replace(/(usec\w*|ms_\w+)=[\d.]+/g, "$1"),
      );
    }),
  );
  expect(ours).toEqual(theirs!);
  expect(ours![0]).toContain("slowlog_count=2");
});

test("INFO latencystats lists executed commands even if no percentiles are configured", async () => {
  const [theirs, ours] = await Promise.all(
    (await startBoth()).map(async (server) => {
      const client = await server.connect();
      await client.ok("CONFIG", "SET", "latency-tracking-info-percentiles", "");
      await client.ok("SET", "k", "v");
      return client.text("INFO", "latencystats");
    }),
  );
  expect(ours!.split("\r\n").toSorted()).toEqual(theirs!.split("\r\n").toSorted());
  expect(ours).toContain("latency_percentiles_usec_set:\r\n");
});
