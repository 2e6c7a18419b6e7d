// Compares the field names of INFO under `compat-version 8` with Redis 8.8.
import { expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { parseInfo } from "../../support/info.ts";
import { hasPeer, startPeer } from "../../support/peers.ts";
import { attachReplica } from "../../support/replication/replication.ts";
import { type Server, startSlotmesh } from "../../support/servers.ts";

const scope = fileScope();

const OMITTED: Readonly<Record<string, readonly string[]>> = {
  "the allocator is not jemalloc": ["allocator_muzzy"],
  "values are not reference-counted": ["mem_clients_normal_shared", "mem_clients_normal_unshared"],
  "an import has no separate buffer for the changes during its snapshot": [
    "mem_cluster_slot_migration_input_buffer",
    "mem_cluster_slot_migration_input_buffer_peak",
  ],
  "a hashtable grows in place, without a second table": ["mem_overhead_db_hashtable_rehashing"],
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
