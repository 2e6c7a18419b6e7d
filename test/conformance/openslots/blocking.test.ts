// Compares blocking commands with redis-server while their slot is being migrated, assigned to the target or
// deleted. Clients block on the source node `a` or on the target node `b`. A slot is "open" while it is
// MIGRATING or IMPORTING. The syntax of the test scripts is defined in ../harness/script-runner.ts.
import { fileScope } from "../../support/cleanup.ts";
import { useMigrationScenarios, CLOSE, OPEN } from "../harness/open-slots.ts";
import type { ScriptRunner } from "../harness/script-runner.ts";

const scenario = useMigrationScenarios(fileScope());

const BLOCK_CLIENTS = `
  a1! blpop {b}l 0
  a2! blmove {b}l {b}m left right 0
  a3! bzpopmin {b}z {b}y 0
  a4! brpoplpush {b}l {b}l 0
  a5! blmpop 0 2 {b}l {b}m left
  a6! bzmpop 0 1 {b}z min`;

const READ_ERRORS = ["a1", "a2", "a3", "a4", "a5", "a6"].map((name) => `${name}? 1`).join("\n");

scenario(
  "clients blocked on the source are redirected when the slot changes owner",
  `
  ${BLOCK_CLIENTS}
  ${OPEN}
  ${CLOSE}
  ${READ_ERRORS}
  a1: get {b}1 | blpop {b}l 0
  b: info nosuch
`,
);

scenario(
  "pushes to missing keys of an open slot do not serve clients blocked on the source",
  async (runner: ScriptRunner) => {
    await runner.play(`${BLOCK_CLIENTS} ${OPEN}
  a: rpush {b}l 1 | lpush {b}l 1 | zadd {b}z 1 m
  a: set {b}1 x | multi | rpush {b}l 1 | exec`);
    await runner.untilBlockedCount("a", 6);
    await runner.play(CLOSE);
    await runner.untilBlockedCount("a", 0);
    await runner.play(READ_ERRORS);
  },
);

scenario(
  "the source rejects blocking commands on missing keys of an open slot",
  async (runner: ScriptRunner) => {
    await runner.play(`
  a: rpush {b}full x y z
  ${OPEN}
  a: blpop {b}l 0 | blpop {b}l {b}full 0 | blpop {b}full 0 | blpop {b}full {b}full 0 | blmove {b}full {b}l left right 0
  a: bzpopmin {b}z 0 | brpoplpush {b}l {b}l 0 | blmpop 0 1 {b}full left | blmpop 0 2 {b}full {b}l left | blpop {b}l -1 | blpop {b}l x
  b: blpop {b}l 0 | brpoplpush {b}l {b}m 0 | blpop {b}l {c}l 0`);
  },
);

scenario(
  "a client blocked on the target after ASKING is served when its key is restored",
  async (runner: ScriptRunner, cluster) => {
    await runner.play(`a: rpush {b}l moved`);
    const payload = await cluster.link("a").reply("DUMP", "{b}l");
    if (payload.value.kind !== "bulk") throw new Error("DUMP returned no payload");
    runner.set("payload", payload.value.bytes);
    await runner.play(`${OPEN}
  b- asking
  b1- asking
  b1! blpop {b}l 0
  b2: asking | blpop {b}l {b}m 0
  b3- asking
  b3! blmove {b}m {b}m left right 0
  b: restore-asking {b}l 0 $payload
  b1? 1
  b1: ping | get {b}1
  a: del {b}l`);
    await runner.untilBlockedCount("b", 1);
    await runner.play(`${CLOSE}
  b: rpush {b}m x
  b3? 1
  b: lrange {b}m 0 -1`);
  },
);

scenario(
  "a client blocked on the target is redirected when the import is aborted",
  async (runner: ScriptRunner) => {
    await runner.play(`${OPEN}
  b1- asking
  b1! blpop {b}l 0
  b: cluster setslot 3300 stable
  b1? 1
  b1: ping`);
  },
);

// redis-server may unblock the clients in separate cron runs, so the slot returns only after both errors.
scenario(
  "a blocked client gets an error when DELSLOTS removes its slot",
  `
  a1! blpop {b}l 0
  a2! blpop {c}l {c}m 0
  a: cluster delslots 3300
  a1? 1
  a2? 1
  a- cluster addslots 3300`,
  [
    {
      reason:
        "redis-server's text for the removed slot depends on whether its cron runs before it updates its state",
      ignored: /(?<=^a1<.*CLUSTERDOWN ).*/g,
    },
  ],
);

scenario("a client blocked on the source times out while the slot is open", async (runner: ScriptRunner) => {
  await runner.play(`
  a1! blpop {b}l 1
  ${OPEN}
  a1? 1
  a1: blpop {b}l 0.01`);
});

scenario("CLIENT UNBLOCK unblocks a client of an open slot", async (runner: ScriptRunner, cluster) => {
  const client = await runner.client("a1");
  runner.set("waiting", String(await client.ask("CLIENT", "ID")));
  await runner.play(`
  a1! blpop {b}l 0
  ${OPEN}
  a: client unblock $waiting error
  a1? 1
  a1: blpop {b}l 0`);
  await cluster.untilAgreed();
});

scenario(
  "blocking commands inside a transaction do not block on an open slot",
  async (runner: ScriptRunner) => {
    await runner.play(`
  a: rpush {b}full x
  ${OPEN}
  a: multi | blpop {b}full 0 | exec | multi | blpop {b}full 0 | exec
  b: asking | multi | blpop {b}l 0 | exec | asking | blpop {b}l 0.01
  b: asking | multi | rpush {b}l 1 | blpop {b}l 0 | blpop {b}l 0 | exec`);
  },
);
