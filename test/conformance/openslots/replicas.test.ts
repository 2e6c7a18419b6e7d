// Compares slotmesh with redis-server during a key-by-key slot migration from master `a` to master `b`. Their
// replicas are `ra` and `rb`. The tests cover READONLY clients of the replicas, MONITOR on all four nodes,
// CLUSTER FORGET of the target, and a cluster that is down. A slot is "open" while it is MIGRATING or
// IMPORTING. The syntax of the test scripts is defined in ../harness/script-runner.ts.
import { describe } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { useMigrationScenarios, CLOSE, OPEN } from "../harness/open-slots.ts";

const scope = fileScope();
const scenario = useMigrationScenarios(scope, { replicas: true });

scenario(
  "replicas serve or redirect READONLY clients during and after the migration",
  async (runner, cluster) => {
    await runner.play(`a: mset {b}1 x {b}2 y
  ${OPEN}
  a: migrate 127.0.0.1 $BP {b}1 0 5000`);
    await cluster.untilCaughtUp();
    // Redis's replica reports a key that has moved from the open slot as missing, whereas ours redirects.
    const ask = (key: string): string => `
  ra: get {b}1 | get {b}2 | readonly | get ${key} | get {b}2 | mget ${key} {b}2 | set {b}2 z | asking | get ${key} | multi | get ${key} | get {b}2 | exec
  ra: exists ${key} {b}2 | watch ${key} | unwatch | multi | get {b}2 | set {b}2 x | exec | readwrite | get {b}2 | asking | get {b}2
  ra: cluster countkeysinslot 3300 | spublish {b}ch x | migrate 127.0.0.1 $BP {b}2 0 5000 | migrate 127.0.0.1 $BP {b}1 0 5000
  rb: get {b}1 | readonly | get {b}1 | asking | get {b}1 | mget {b}1 {b}2 | asking | mget {b}1 {b}2 | readwrite | get {b}1
  rb: restore-asking {b}1 0 x | asking | set {b}1 x | readonly | asking | exists {b}1 | readwrite`;
    await runner.play(ask("{b}2"));
    await runner.play(`a: migrate 127.0.0.1 $BP {b}2 0 5000 ${CLOSE}`);
    await cluster.untilAgreed();
    await cluster.untilCaughtUp();
    await runner.play(ask("{b}1"));
  },
);

scenario("scripts of READONLY clients are routed by their declared flags", async (runner, cluster) => {
  runner.set("plain", "return redis.call('get', KEYS[1])");
  runner.set("writer", "#!lua\nreturn redis.call('get', KEYS[1])");
  runner.set("reader", "#!lua flags=no-writes\nreturn redis.call('get', KEYS[1])");
  runner.set(
    "library",
    `#!lua name=both
redis.register_function('writer', function(KEYS) return redis.call('get', KEYS[1]) end)
redis.register_function{function_name='reader', callback=function(KEYS) return redis.call('get', KEYS[1]) end, flags={'no-writes'}}`,
  );
  await runner.play("a: set {b}1 x | function load replace $library");
  await cluster.untilCaughtUp();
  await runner.play(`
  ra: eval $plain 1 {b}1 | eval $reader 1 {b}1 | fcall reader 1 {b}1 | readonly | eval $plain 1 {b}1 | eval $writer 1 {b}1 | eval $reader 1 {b}1
  ra: eval_ro $plain 1 {b}1 | eval_ro $writer 1 {b}1 | fcall writer 1 {b}1 | fcall reader 1 {b}1 | fcall_ro reader 1 {b}1 | fcall_ro writer 1 {b}1
  ra: multi | eval $reader 1 {b}1 | fcall reader 1 {b}1 | exec | multi | eval $reader 1 {b}1 | eval $writer 1 {b}1 | exec
  a: function flush`);
});

scenario(
  "READONLY clients blocked on a stream are redirected only if their own slot is migrated",
  async (runner, cluster) => {
    await runner.play(`
  ra1: readonly
  ra1! xread block 0 streams {c}s $
  ra2: readonly
  ra2! xread block 0 streams {b}s $
  ${OPEN}
  ${CLOSE}
  ra2? 1
  a: xadd {c}s 1-1 field value
  ra1? 1`);
    await cluster.untilAgreed();
  },
);

scenario(
  "MONITOR shows the migration on the source, the target and their replicas",
  async (runner, cluster) => {
    await runner.play(`a: mset {b}1 x {b}2 y
  ${OPEN}`);
    await cluster.untilCaughtUp();
    await runner.play(`
  a9: monitor
  b9: monitor
  ra9: monitor
  rb9: monitor
  a: get {b}1 | get {b}9 | migrate 127.0.0.1 $BP {b}1 0 5000 replace auth2 user secret | migrate 127.0.0.1 $BP '' 0 5000 keys {b}2 {b}3
  b: asking | get {b}2 | get {b}2`);
    await cluster.untilCaughtUp();
  },
  [
    { reason: "the test's own INFO polling", ignored: /^\w+< .*\] \\"INFO\\".*$/g },
    {
      reason: "slotmesh's payloads declare an older RDB version, and so have another checksum",
      ignored: /(?<=RESTORE-ASKING.*\\x01[xy]).*?(?=(?:\\" \\"REPLACE)?\\"\\r\\n$)/g,
    },
    {
      reason: "MIGRATE sends SELECT only if its cached connection has expired",
      ignored: /^b9< .*\\"SELECT\\".*$/g,
    },
    { reason: "a master pings its replicas periodically", ignored: /^r\w+< .*-port\] \\"ping\\"\\r\\n$/gi },
  ],
);

// CLUSTER FORGET bans a node in the whole cluster for a minute, so this scenario has clusters of its own.
describe("CLUSTER FORGET", () =>
  useMigrationScenarios(scope, { protocols: [3] })(
    "the source forgets the target while the slot is open",
    `a: set {b}1 x
  ${OPEN}
  a: cluster forget $B | cluster nodes | get {b}1 | get {b}2 | mget {b}1 {b}2 | cluster setslot 3300 node $B
  a: cluster setslot 3300 stable | get {b}2`,
  ));

scenario(
  "requests for an open slot are rejected while the cluster is down",
  `
  a: set {b}1 x
  ${OPEN}
  a- cluster delslots 8000
  a: get {b}1 | get {b}2 | set {b}1 x | mget {b}1 {c}1 | multi | get {b}1 | exec | ping | migrate 127.0.0.1 $BP {b}1 0 5000
  a: spublish {b}ch x | watch {b}1 | cluster countkeysinslot 3300 | set x{8000} 1 | blpop {b}l 0 | restore-asking {b}2 0 x
  a- config set cluster-allow-reads-when-down yes
  a: get {b}1 | get {b}2 | set {b}1 y | mget {b}1 {b}2 | multi | get {b}1 | set {b}1 z | exec | migrate 127.0.0.1 $BP {b}1 0 5000 | watch {b}1
  a: sort {b}1 | sort {b}1 store {b}1 | blpop {b}l 0 | getex {b}1 | unwatch
  a- config set cluster-allow-reads-when-down no
  a- cluster addslots 8000
`,
);
