// Compares CLUSTER SETSLOT and related commands with redis-server. The commands run on the source `a` and the
// target `b` of a slot migration, and on their replicas `ra` and `rb`. The tests cover the errors, the order
// of the checks, the accepted changes, and the output of CLUSTER NODES, SLOTS, SHARDS and INFO afterwards,
// including epochs. A slot is "open" while it is MIGRATING or IMPORTING. The syntax of the test scripts is
// defined in ../harness/script-runner.ts.
import { expect } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { useMigrationScenarios } from "../harness/open-slots.ts";

const scenario = useMigrationScenarios(fileScope(), { replicas: true, slots: [3300, 3301, 3302] });

const UNKNOWN_NODE_ID = "0123456789abcdef0123456789abcdef01234567";
const SHOW = "cluster nodes | cluster slots | cluster shards | cluster info";

scenario(
  "SETSLOT validates its arguments in the same order as Redis",
  ["a", "b", "ra", "rb"]
    .map(
      (node) => `
  ${node}: cluster setslot 3300 | cluster setslot | cluster setslot x | cluster setslot x migrating
  ${node}: cluster setslot x migrating ${UNKNOWN_NODE_ID} | cluster setslot -1 migrating $B | cluster setslot 16384 stable
  ${node}: cluster setslot 3300 foo | cluster setslot 3300 foo bar | cluster setslot 3300 stable x | cluster setslot 3300 node
  ${node}: cluster setslot 3300 migrating | cluster setslot 3300 importing | cluster setslot 3300 migrating $B x
  ${node}: cluster setslot 3300 node $B x | cluster setslot 3300 '' | cluster setslot 03300 stable | cluster setslot 3300.0 stable
  ${node}: cluster setslot 3300 migrating ${UNKNOWN_NODE_ID} | cluster setslot 3300 importing ${UNKNOWN_NODE_ID} | cluster setslot 3300 node ${UNKNOWN_NODE_ID}
  ${node}: cluster setslot 3300 node '' | cluster setslot 3300 migrating '' | cluster setslot 3300 migrating nosuch
  ${node}: cluster setslot 3300 migrating $RA | cluster setslot 3300 importing $RA | cluster setslot 3300 node $RA
  ${node}: cluster setslot 3300 migrating $RB | cluster setslot 3300 importing $RB | cluster setslot 3300 node $RB
  ${node}: cluster setslot 16000 migrating $RA | cluster setslot 16000 importing $RA | cluster setslot 16000 node $RA
  ${node}: cluster setslot 16000 migrating ${UNKNOWN_NODE_ID} | cluster setslot 16000 importing ${UNKNOWN_NODE_ID} | CLUSTER SetSlot 3300 StAbLe
  ${node}: cluster nodes`,
    )
    .join("\n"),
);

scenario(
  "CLUSTER NODES, SLOTS, SHARDS and INFO reflect each step of a migration",
  `
  a: set {b}1 x
  b: cluster setslot 3300 importing $A | ${SHOW}
  a: cluster setslot 3300 migrating $B | ${SHOW}
  a: cluster setslot 3300 migrating $A | cluster nodes | cluster setslot 3300 migrating $B | cluster setslot 3300 migrating $B
  a: cluster setslot 3300 importing $B | cluster setslot 3301 migrating $B | cluster nodes | cluster setslot 3301 stable
  b: cluster setslot 3300 migrating $A | cluster setslot 3300 importing $B | cluster nodes | cluster setslot 3300 importing $A
  b: cluster setslot 3302 importing $A | cluster nodes | cluster setslot 3302 stable | cluster setslot 3302 stable
  a: cluster setslot 3300 node $B | cluster setslot 3300 node $A | cluster nodes | cluster setslot 3300 migrating $B
  ra: cluster nodes | readonly | get {b}1 | cluster setslot 3300 stable
  b: cluster setslot 3300 node $A | cluster nodes | cluster setslot 3300 importing $A
  a: del {b}1
  b: cluster setslot 3300 node $B | ${SHOW}
  a: cluster setslot 3300 node $B | ${SHOW}
  a: cluster setslot 3300 node $B | cluster setslot 3300 stable | cluster setslot 3300 migrating $B
  b: cluster setslot 3300 node $B | cluster setslot 3300 importing $A | cluster nodes
`,
);

scenario(
  "SETSLOT NODE works without MIGRATING or IMPORTING",
  `
  a: set {b}1 x | cluster setslot 3300 node $B | cluster setslot 3300 node $A
  b: cluster setslot 3300 node $A | cluster nodes
  a: del {b}1 | cluster setslot 3300 node $B | cluster nodes | get {b}1 | set {b}1 y
  b: get {b}1
`,
);

scenario(
  "the source gives up the slot when it receives SETSLOT NODE before the target",
  async (runner, cluster) => {
    await cluster.open();
    await runner.play(`
  b: asking | set {b}1 x | asking | get {b}1
  a: cluster setslot 3300 node $B | cluster nodes | get {b}1
  b: get {b}1 | asking | get {b}1 | cluster nodes`);
    // Once redis-server 7.0 has seen that `a` no longer claims the slot, an older heartbeat takes it from `b`.
    await cluster.untilDelivered("a", "b");
    await runner.play("b: cluster setslot 3300 node $B | cluster nodes | get {b}1");
    await cluster.untilAgreed();
    await runner.play(`
  a: cluster nodes | cluster info
  ra: cluster nodes
  rb: cluster nodes | readonly | get {b}1`);
  },
);

const MIGRATING_CLEARED = {
  reason:
    "slotmesh clears MIGRATING when the cluster bus reports a new owner; redis-server keeps it until SETSLOT clears it",
  ignored: / \[3300->-\$B\]/g,
};
const KEYS_KEPT = {
  reason:
    "an up-to-date master keeps its keys of a slot that another node claims and marks the slot IMPORTING, because they may be the only copies",
  ignored: / \[3300-<-\$B\]/g,
};

scenario(
  "the source learns the new slot owner from the cluster bus",
  async (runner, cluster) => {
    await cluster.open();
    await runner.play(`b: cluster setslot 3300 node $B | cluster nodes`);
    await cluster.untilAgreed();
    await runner.play(`
  a: cluster nodes | get {b}1 | cluster setslot 3300 node $B | cluster nodes
  ra: cluster nodes`);
  },
  [MIGRATING_CLEARED],
);

scenario(
  "the source learns the new slot owner from the cluster bus while it still has keys",
  async (runner, cluster) => {
    await runner.play(`a: set {b}1 x | set {b}2 y`);
    await cluster.open();
    await runner.play(`b: cluster setslot 3300 node $B`);
    await cluster.untilAgreed();
    await cluster.untilCaughtUp();
    await runner.play(`
  a: cluster nodes | get {b}1 | cluster setslot 3300 node $B
  b: dbsize | get {b}1`);
  },
  [MIGRATING_CLEARED, KEYS_KEPT],
);

scenario(
  "slot commands work inside a transaction, as redis-cli --cluster fix sends them",
  `
  a: multi | cluster delslots 3300 | cluster addslots 3300 | cluster setslot 3300 stable | cluster bumpepoch | exec | cluster nodes
  a: multi | cluster delslots 3300 | cluster addslots 3300 | cluster setslot 3300 stable | cluster bumpepoch | exec
  b: multi | cluster setslot 3300 importing $A | cluster nodes | exec | multi | cluster setslot 3300 stable | discard | cluster nodes
  b: multi | cluster setslot x stable | cluster setslot 3300 | cluster nosuch | exec | multi | cluster setslot 9 | exec
  a: multi | cluster setslot 3300 migrating $B | get {b}1 | exec | multi | get {b}1 | exec
  a: multi | cluster setslot 3300 stable | get {b}1 | exec | multi | get {b}1 | cluster setslot 3300 stable | exec
  a: multi | cluster delslots 3300 | get {b}1 | set {b}1 x | cluster addslots 3300 | exec | cluster info | cluster bumpepoch
`,
);

scenario(
  "DELSLOTS, ADDSLOTS and FLUSHSLOTS handle open slots",
  `
  a: set {b}1 x
  b: cluster setslot 3300 importing $A
  a: cluster setslot 3300 migrating $B
  a: cluster delslots 3300 | cluster nodes | cluster setslot 3300 migrating $B | cluster addslots 3300 | cluster nodes
  a: cluster setslot 3300 stable | cluster setslot 3300 migrating $B | cluster delslotsrange 3300 3301 | cluster nodes
  a: cluster addslotsrange 3300 3301 | cluster nodes | cluster setslot 3300 stable | cluster flushslots | del {b}1
  // The source's next heartbeat claims the slot again, so these steps run in one transaction.
  b: multi | cluster delslots 3300 | cluster nodes | cluster setslot 3300 importing $A | cluster nodes | cluster delslots 3300 | cluster addslots 3300 | cluster nodes | cluster delslots 3300 | cluster nodes | exec
  b: cluster setslot 3300 importing $A | cluster setslot 3300 node $A | cluster nodes
  b: cluster setslot 3300 stable | cluster nodes
`,
);

scenario(
  "COUNTKEYSINSLOT and GETKEYSINSLOT validate their arguments and report the keys of an open slot",
  `
  a: mset {b}1 1 {b}2 2 {b}3 3 {b}4 4 {b}5 5
  b: cluster setslot 3300 importing $A
  a: cluster setslot 3300 migrating $B
  b: restore-asking {b}6 0 x | asking | set {b}6 x | cluster countkeysinslot 3300 | cluster getkeysinslot 3300 10
  a: cluster countkeysinslot 3300 | cluster getkeysinslot 3300 0 | cluster getkeysinslot 3300 -1 | cluster getkeysinslot 3300 x
  a: cluster getkeysinslot 3300 1.0 | cluster getkeysinslot 16384 1 | cluster getkeysinslot -1 1 | cluster getkeysinslot x -1
  a: cluster getkeysinslot 3300 99999999999999999999 | cluster getkeysinslot 3300 -9223372036854775808 | cluster getkeysinslot 3301 100
  a: cluster countkeysinslot 16384 | cluster countkeysinslot -1 | cluster countkeysinslot x | cluster getkeysinslot 3300
  a: del {b}1 {b}2 {b}3 {b}4 | cluster getkeysinslot 3300 1 | cluster getkeysinslot 3300 9223372036854775807
  a: cluster getkeysinslot 3300 2147483648 | cluster getkeysinslot 3300 4294967296 | cluster getkeysinslot 3300 18446744073709551615
  ra: cluster countkeysinslot 3301
  rb: cluster getkeysinslot 3301 10
`,
);

scenario("GETKEYSINSLOT returns the requested number of keys in a stable order", async (runner, cluster) => {
  const keys = Array.from({ length: 100 }, (_, i) => `{b}${i}`);
  await runner.play(`a- mset ${keys.map((key) => `${key} x`).join(" ")}`);
  const link = cluster.link("a");
  // Redis's order changes until the slot's table is rehashed. Each lookup moves one of at most 64 buckets.
  expect(await link.ask("EXISTS", ...keys, ...keys)).toBe(200);
  const name = async (count: number): Promise<string[]> =>
    (await link.ask("CLUSTER", "GETKEYSINSLOT", 3300, count)) as string[];
  const all = await name(1000);
  runner.record(all.toSorted().join(" "));
  for (const count of [1, 10, 99, 100, 101]) {
    const some = await name(count);
    runner.record(`${count}: ${some.length}, ${new Set(some).size} distinct`);
    runner.record(String(some.every((key, i) => key === all[i])));
  }
});

scenario(
  "BUMPEPOCH replies as in Redis",
  `
  a: cluster bumpepoch | cluster bumpepoch
  b: cluster bumpepoch x | cluster nosuch
  ra: cluster addslots 3300 | cluster delslots 16383 16383
`,
);
