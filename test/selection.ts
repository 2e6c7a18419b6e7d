// The tests of `bun run test`. They cover every part of the product in a few minutes, and need only Node and npm:
// no root, no download, and no idle machine. A test that needs another program must skip itself without it.
// `bun run test rest` runs all other tests. Paths are relative to test/, and `bun run check` verifies that they exist.

/** Files, and folders with a final slash. A new file in one of these folders joins the selection. */
export const SELECTED: readonly string[] = [
  "unit/",
  // Simulations.
  "sim/chaos.test.ts",
  "sim/contract/bloom.test.ts",
  "sim/contract/node.test.ts",
  "sim/failover.test.ts",
  "sim/sentinel/",
  "sim/solo.test.ts",
  "sim/whole/scenarios/aof-recovery.test.ts",
  "sim/whole/scenarios/atomic-migration.test.ts",
  "sim/whole/scenarios/replica-promotion.test.ts",
  "sim/whole/scenarios/write-acks.test.ts",
  "sim/whole/search/cluster/queries.test.ts",
  "sim/whole/search/one-node.test.ts",
  // The runner skips the conformance tests unless redis-server 7.0 is installed.
  "conformance/types/hashes.test.ts",
  "conformance/types/lists.test.ts",
  "conformance/types/sets.test.ts",
  "conformance/types/sortedsets.test.ts",
  "conformance/types/strings.test.ts",
  // Real processes and client libraries.
  "e2e/story/",
  "e2e/copy/module-types.test.ts",
  "e2e/copy/writer-replies.test.ts",
  "e2e/dashboard/console.test.ts",
  "e2e/embed/command.test.ts",
  "e2e/embed/field-expiry.test.ts",
  "e2e/embed/first-start.test.ts",
  "e2e/embed/modules.test.ts",
  "e2e/embed/open/handle.test.ts",
  "e2e/embed/state/",
  "e2e/hosts/three-hosts.test.ts",
  "e2e/intercept/handles.test.ts",
  "e2e/libraries/json-and-bloom.test.ts",
  "e2e/libraries/redis-om.test.ts",
  "e2e/libraries/sessions-and-caches.test.ts",
  "e2e/monitoring/alert-rules.test.ts",
  "e2e/persistence/early-replies.test.ts",
  "e2e/proxy/redirects.test.ts",
  "e2e/replication/broken-stream.test.ts",
  "e2e/rest/handles.test.ts",
  "e2e/rest/rate-limiter.test.ts",
  "e2e/search/handles.test.ts",
];

/** Left out of the folders above. */
export const EXCEPTIONS: readonly string[] = [
  // Tests of the benchmarks and of the test helpers.
  "unit/bench/",
  "unit/support/",
  // This file needs openssl.
  "unit/io/tls/tls.test.ts",
  // These files need redis-server.
  "unit/commands/hits.test.ts",
  "unit/commands/longdouble.test.ts",
  "unit/commands/records.test.ts",
  "unit/commands/string/lcs.test.ts",
  "unit/proxy/limits.test.ts",
  "unit/proxy/stalls.test.ts",
  "unit/resp/glob.test.ts",
  // These files are slow: they use large data sets or many random cases.
  "unit/admin/load-planner.test.ts",
  "unit/admin/plan-properties.test.ts",
  "unit/admin/watch-policy.test.ts",
  "unit/assembly/defrag.test.ts",
  "unit/assembly/field-expiry/model.test.ts",
  "unit/assembly/hashes.test.ts",
  "unit/assembly/integers.test.ts",
  "unit/assembly/lazyfree.test.ts",
  "unit/assembly/lists.test.ts",
  "unit/assembly/memorypressure.test.ts",
  "unit/assembly/results.test.ts",
  "unit/assembly/scoretree.test.ts",
  "unit/assembly/sets.test.ts",
  "unit/cluster/bus/compact.test.ts",
  "unit/cluster/packet-validation.test.ts",
  "unit/commands/bitop.test.ts",
  "unit/commands/generic/restore.test.ts",
  "unit/commands/server/debug.test.ts",
  "unit/commands/server/memory-doctor.test.ts",
  "unit/copy/collisions.test.ts",
  "unit/copy/rdb-keys.test.ts",
  "unit/copy/values.test.ts",
  "unit/engine/rdb-collections.test.ts",
  "unit/engine/rdb-fuzzing.test.ts",
  "unit/engine/rdb.test.ts",
  "unit/engine/stepped-dump.test.ts",
  "unit/io/append-file/sync-journal.test.ts",
  "unit/io/new-file.test.ts",
  "unit/io/pages.test.ts",
  "unit/json/model.test.ts",
  "unit/proxy/unassigned-slots.test.ts",
  "unit/rdb/linear-cost.test.ts",
  "unit/rdb/many-keys.test.ts",
  "unit/rdb/peer-files.test.ts",
  "unit/scripting/limits.test.ts",
  "unit/server/cluster/slot-stats.test.ts",
  "unit/server/execution/prepared-streams.test.ts",
  "unit/server/execution/stepped-restores.test.ts",
  "unit/server/migration/import-full-sync.test.ts",
  "unit/server/migration/import-staging.test.ts",
  "unit/server/migration/migration.test.ts",
  "unit/server/migration/slot-deletions.test.ts",
  "unit/server/persistence/aof/aof.test.ts",
  "unit/server/persistence/aof/crashes.test.ts",
  "unit/server/replication/faulty-master.test.ts",
  "unit/server/replication/full-sync-scheduler.test.ts",
  "unit/server/replication/replica.test.ts",
  "unit/server/writes/eviction.test.ts",
  "unit/server/writes/memory-ceiling.test.ts",
  "unit/server/writes/value-sizes.test.ts",
];

/** True if `bun run test` runs the file. The path is relative to the project root. */
export function isSelected(file: string): boolean {
  const matches = (path: string): boolean => file.startsWith(`test/${path}`);
  return SELECTED.some(matches) && !EXCEPTIONS.some(matches);
}
