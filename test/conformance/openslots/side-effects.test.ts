// Compares the side effects of a key-by-key slot migration with redis-server, on the source `a` and the
// target `b`: WATCH, client tracking, keyspace notifications and the replication stream. Keys are moved with
// RESTORE-ASKING and DEL, or with MIGRATE. A slot is "open" while it is MIGRATING or IMPORTING. The syntax of
// the test scripts is defined in ../harness/script-runner.ts.
import { fileScope } from "../../support/cleanup.ts";
import { listenToStream, type StreamListener } from "../../support/replication/stream-listener.ts";
import type { MigrationCluster, NodeName } from "../harness/migration-cluster.ts";
import { useMigrationScenarios, CLOSE, OPEN } from "../harness/open-slots.ts";
import type { ScriptRunner } from "../harness/script-runner.ts";

const scope = fileScope();
const PAYLOAD_FOOTER = new RegExp(`(?<!\\r)[${String.fromCharCode(10, 14)}]\\0.{8}(?=\\r\\n)`, "gs");
const flags = { "repl-ping-replica-period": 3600 };
const scenario = useMigrationScenarios(scope, { flags });

/** A fixed expiry time far in the future, so that both clusters propagate the same timestamp. */
const EXPIRE_AT_MS = 4_000_000_000_000;

/** Dumps `key` on the source and makes the payload available to scripts as `$name`. */
async function dump(
  runner: ScriptRunner,
  cluster: MigrationCluster,
  name: string,
  key: string,
): Promise<void> {
  const { value } = await cluster.link("a").reply("DUMP", key);
  if (value.kind !== "bulk") throw new Error(`${key} does not exist`);
  runner.set(name, value.bytes);
}

scenario("RESTORE-ASKING and DEL abort transactions that watch the key", async (runner, cluster) => {
  await runner.play(`a: set {b}1 x`);
  await dump(runner, cluster, "p", "{b}1");
  await runner.play(`
  a2: watch {b}1
  ${OPEN}
  b1: asking | watch {b}1
  b2: asking | watch {b}2
  b: restore-asking {b}1 0 $p
  a: del {b}1
  a2: multi | ping | exec
  b1: asking | multi | get {b}1 | exec
  b2: asking | multi | get {b}1 | exec
  b3: asking | watch {b}1
  b: restore-asking {b}1 0 $p replace
  b3: multi | ping | exec
  b4: asking | watch {b}1
  ${CLOSE}
  b4: multi | ping | exec`);
});

scenario("MIGRATE aborts transactions that watch the key", async (runner) => {
  await runner.play(`
  a: set {b}1 x | set {b}2 y
  a2: watch {b}1
  a3: watch {b}2
  a4: watch {b}1
  ${OPEN}
  b1: asking | watch {b}1
  a: migrate 127.0.0.1 $BP {b}1 0 5000
  a2: multi | get {b}1 | exec
  a3: multi | get {b}2 | exec
  a4: multi | ping | exec
  b1: multi | ping | exec
  a4: multi | get {b}1 | exec | ping
  a5: watch {b}1 | watch {b}2
  a: migrate 127.0.0.1 $BP '' 0 5000 keys {b}1 {b}2
  a5: multi | ping | exec`);
});

scenario("the source and the target send invalidations to tracking clients", async (runner, cluster) => {
  await runner.play(`
  a- hello 3
  b- hello 3
  a2- hello 3
  b2- hello 3
  b3- hello 3
  a: mset {b}1 x {b}2 y {b}3 z
  a2: client tracking on | mget {b}1 {b}2
  b2: client tracking on | asking | get {b}1
  b3: client tracking on bcast`);
  await dump(runner, cluster, "p", "{b}1");
  await runner.play(`${OPEN}
  b2: asking | get {b}1
  b: restore-asking {b}1 0 $p
  b2? 1
  b3? 1
  a: del {b}1
  a2? 1
  a2: get {b}1 | get {b}2
  a: migrate 127.0.0.1 $BP '' 0 5000 keys {b}2 {b}3
  a2? 1
  b3? 1
  b2: asking | get {b}2
  ${CLOSE}
  b2: get {b}2
  b: set {b}2 new
  b2? 1`);
});

scenario("the source and the target publish keyspace notifications", async (runner, cluster) => {
  await runner.play(`
  a: config set notify-keyspace-events KEA
  b: config set notify-keyspace-events KEA
  a: mset {b}1 x {b}2 y {b}3 z {b}4 v {b}5 w | pexpireat {b}3 ${EXPIRE_AT_MS}
  a2: psubscribe __key*
  b2: psubscribe __key*`);
  await dump(runner, cluster, "p", "{b}1");
  await runner.play(`${OPEN}
  b: restore-asking {b}1 0 $p | restore-asking {b}1 0 $p | restore-asking {b}1 0 $p replace | restore-asking {b}1 1 $p absttl replace
  a: del {b}1
  a: migrate 127.0.0.1 $BP '' 0 5000 keys {b}2 {b}3
  a: migrate 127.0.0.1 $BP '' 0 5000 replace keys {b}4 {b}4 | migrate 127.0.0.1 $BP '' 0 5000 keys {b}5 {b}5
  b: asking | get {b}2 | asking | get {b}9
  ${CLOSE}
  b: get {b}9
  a: config set notify-keyspace-events ''
  b: config set notify-keyspace-events ''`);
});

async function listenToBoth(cluster: MigrationCluster): Promise<Readonly<Record<"a" | "b", StreamListener>>> {
  const listen = (name: NodeName, key: string): Promise<StreamListener> =>
    listenToStream(scope, cluster.server(name), key);
  return { a: await listen("a", "{c}mark"), b: await listen("b", "{a}mark") };
}

/**
 * Adds both replication streams to the transcript. Masks timestamps near the current time, which differ
 * between runs.
 */
async function noteStreams(
  runner: ScriptRunner,
  { a, b }: Awaited<ReturnType<typeof listenToBoth>>,
): Promise<void> {
  for (const [name, stream] of [
    ["a", a],
    ["b", b],
  ] as const) {
    // A payload ends with its RDB version, which is 10 in slotmesh and 14 in Redis, and with a checksum.
    const propagated = (await stream.next())
      .replaceAll(/\b1\d{12}\b/g, "TIME")
      .replaceAll(PAYLOAD_FOOTER, "FOOTER");
    runner.record(`replicas of ${name}: ${JSON.stringify(propagated)}`);
  }
}

scenario(
  "the source and the target propagate the migration to their replicas",
  async (runner, cluster) => {
    await runner.play(
      `a: mset {b}1 x {b}2 y {b}3 z {b}4 w | pexpireat {b}3 ${EXPIRE_AT_MS} | rpush {b}l a b c | mset {b}6 u {b}7 v`,
    );
    await dump(runner, cluster, "p", "{b}1");
    const streams = await listenToBoth(cluster);
    const recordStreams = (): Promise<void> => noteStreams(runner, streams);
    await runner.play(OPEN);
    await recordStreams();
    await runner.play(
      `b: restore-asking {b}1 0 $p | restore-asking {b}1 0 $p | restore-asking {b}1 ${EXPIRE_AT_MS} $p absttl replace`,
    );
    await recordStreams();
    await runner.play(`b: restore-asking {b}0 1 $p absttl | asking | set {b}5 x | asking | exists {b}0`);
    await recordStreams();
    await runner.play(`a: del {b}1 {b}9`);
    await recordStreams();
    await runner.play(`a: migrate 127.0.0.1 $BP '' 0 5000 keys {b}2 {b}9 {b}l`);
    await recordStreams();
    await runner.play(`a: migrate 127.0.0.1 $BP '' 0 5000 replace keys {b}6 {b}7 {b}6`);
    await recordStreams();
    await runner.play(
      `a: migrate 127.0.0.1 $BP {b}4 0 5000 copy | migrate 127.0.0.1 $BP {b}4 0 5000 | migrate 127.0.0.1 $BP {b}4 0 5000 replace`,
    );
    await recordStreams();
    await runner.play(`a- del {b}1
  a- del {b}3
  ${CLOSE}`);
    await recordStreams();
  },
  [
    {
      reason: "a master notifies its replicas of open slots",
      ignored: /\*2\\r\\n\$4\\r\\nECHO\\r\\n\$\d+\\r\\nslotmesh:(migrating|importing|settled) [\w ]+\\r\\n/g,
    },
    {
      reason: "a master notifies its replicas of the slots that it has claimed, and of their source",
      ignored:
        /\*1\\r\\n\$5\\r\\nMULTI\\r\\n(\*2\\r\\n\$4\\r\\nECHO\\r\\n\$\d+\\r\\nslotmesh:(claimed|imported) [\w ]+\\r\\n)+\*1\\r\\n\$4\\r\\nEXEC\\r\\n/g,
    },
    {
      reason: "after a MIGRATE that kept keys, the target deletes its copy of a key that the source deletes",
      ignored: /\*2\\r\\n\$3\\r\\nDEL\\r\\n\$4\\r\\n\{b\}1\\r\\n/g,
    },
  ],
);

scenario("keys expire while the slot is open", async (runner, cluster) => {
  await runner.play(`
  a: debug set-active-expire 0 | mset {b}1 x {b}2 y {b}3 z
  b: debug set-active-expire 0
  ${OPEN}
  a: pexpire {b}1 1 | pexpire {b}2 1 | debug sleep 0.01`);
  const streams = await listenToBoth(cluster);
  const recordStreams = (): Promise<void> => noteStreams(runner, streams);
  await runner.play(`
  a: dbsize | cluster countkeysinslot 3300 | watch {b}1 | exists {b}1 | get {b}1 | unwatch | cluster countkeysinslot 3300 | mget {b}2 {b}3`);
  await recordStreams();
  await runner.play(`
  a: pexpire {b}3 1 | debug sleep 0.01 | cluster countkeysinslot 3300 | set {b}3 again | mget {b}1 {b}3`);
  await recordStreams();
  await runner.play(`
  a: set {b}4 x px 1 | set {b}3 x px 1 | debug sleep 0.01 | migrate 127.0.0.1 $BP '' 0 5000 keys {b}3 {b}4 | migrate 127.0.0.1 $BP {b}3 0 5000
  a: cluster countkeysinslot 3300 | cluster setslot 3300 node $B`);
  await recordStreams();
  await runner.play(`
  b: asking | SET {b}6 x px 1 | debug sleep 0.01 | asking | get {b}6 | asking | mset {b}7 x {b}8 y | asking | pexpire {b}7 1
  b: debug sleep 0.01 | asking | mget {b}7 {b}8 | asking | get {b}7 | cluster countkeysinslot 3300`);
  await recordStreams();
  await runner.play(`
  a: watch {c}1 | SET {c}2 x px 1 | debug sleep 0.01 | watch {c}2 | multi | ping | exec | dbsize | unwatch`);
  await recordStreams();
  // Active expiry stayed disabled until now, because each server would delete the expired keys in a different
  // order.
  await runner.play(`
  a: debug set-active-expire 1
  b: debug set-active-expire 1`);
});
