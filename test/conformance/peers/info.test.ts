// Compares the field names of INFO and MEMORY STATS under `compat-version 8` with Redis 8.8.
import { expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { parseInfo } from "../../support/info.ts";
import { hasPeer, startPeer } from "../../support/peers.ts";
import { attachReplica } from "../../support/replication/replication.ts";
import { plain, type Plain } from "../../support/resp.ts";
import { type Server, startSlotmesh } from "../../support/servers.ts";

const scope = fileScope();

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

test.skipIf(!hasPeer("redis"))("INFO has every field of Redis 8.8, except the listed ones", async () => {
  const flags = { "cluster-enabled": "no", appendonly: "yes", "repl-diskless-sync-delay": 0 };
  const theirs = await fieldNames(() => startPeer(scope, "redis", flags));
  const ours = await fieldNames(() => startSlotmesh(scope, { ...flags, "compat-version": "8" }));
  expect([...theirs].filter((name) => !ours.has(name)).toSorted()).toEqual(
    Object.values(OMITTED).flat().toSorted(),
  );
});

test.skipIf(!hasPeer("redis"))("MEMORY STATS has the fields of Redis 8.8, in the same order", async () => {
  const servers = await Promise.all([
    startPeer(scope, "redis"),
    startSlotmesh(scope, { "compat-version": "8" }),
  ]);
  const [theirs, ours] = await Promise.all(
    servers.map(async (server) => {
      const { value } = await (await server.connect()).reply("MEMORY", "STATS");
      return (plain(value) as Plain[]).map((item, i) => (i % 2 === 0 ? item : typeof item));
    }),
  );
  expect(ours).toEqual(theirs!);
  expect(ours).toContain("allocator.muzzy");
});
