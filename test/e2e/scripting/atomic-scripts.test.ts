// Tests the atomicity of long Lua scripts. slotmesh suspends a script that runs beyond
// `busy-reply-threshold`, so that the node can handle other work. The script must still be atomic on disk and
// for WAIT and MIGRATE. `GATE` is a Lua loop that keeps a script running until the test calls `finish()`.
import { afterEach, describe, expect, test } from "bun:test";
import { fileScope, Scope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { FakeTarget } from "../../support/migration/fake-target.ts";
import { GATE, spin, startLongScript } from "../../support/scripting/long-script.ts";
import { attachReplica, untilCaughtUp } from "../../support/replication/replication.ts";
import { encodeRequest } from "../../support/resp.ts";
import { type Flags, type Server, startSlotmesh } from "../../support/servers.ts";
import { withoutChecksums } from "../../support/persistence/aof-text.ts";

fileScope();
let scope = new Scope();
afterEach(async () => {
  await scope.close();
  scope = new Scope();
});

const LIMIT_MS = 20_000;
const STANDALONE = { "cluster-enabled": "no", "repl-diskless-sync-delay": 0 };
const DURABLE = { ...STANDALONE, appendonly: "yes", appendfsync: "always", "aof-load-truncated": "no" };
const KEYS = ["{b}first", "{b}second"];
const OLD = ["old", "old"];
const NEW = ["new", "new"];

const twoWrites = (between: string): string =>
  `redis.call('set', KEYS[1], 'new') ${between} redis.call('set', KEYS[2], 'new') return 1`;
const values = (client: Client): Promise<unknown> => client.ask("MGET", ...KEYS);
const writeOld = (client: Client): Promise<void> => client.ok("MSET", KEYS[0]!, "old", KEYS[1]!, "old");

async function startWithKeys(flags: Flags): Promise<[Server, Client]> {
  const server = await startSlotmesh(scope, flags);
  const client = await server.connect();
  await writeOld(client);
  return [server, client];
}

async function restart(server: Server, flags: Flags): Promise<Client> {
  await server.stop("SIGKILL");
  return (await startSlotmesh(scope, flags, { dir: server.dir })).connect();
}

describe("the AOF", () => {
  test("contains no writes of a script that a crash interrupts", async () => {
    const [server] = await startWithKeys(DURABLE);
    await startLongScript(server, twoWrites(GATE), { keys: KEYS });
    expect(await values(await restart(server, DURABLE))).toEqual(OLD);
  });

  test("contains all writes of a script that was acknowledged", async () => {
    const [server] = await startWithKeys(DURABLE);
    const script = await startLongScript(server, twoWrites(GATE), { keys: KEYS });
    expect(await script.finish()).toBe(":1");
    expect(await values(await restart(server, DURABLE))).toEqual(NEW);
  });

  test("is not rewritten in the middle of a script", async () => {
    const [server] = await startWithKeys(DURABLE);
    const before = [["MULTI"], ["BGREWRITEAOF"], ["EXEC"]]; // schedules the rewrite
    const log = "redis.log(redis.LOG_WARNING, 'at the gate')"; // a message would wait for the script's writes
    await startLongScript(server, twoWrites(`${spin(500)} ${log} ${GATE}`), { keys: KEYS, before });
    await server.child.waitForOutput(/at the gate/);
    expect(await values(await restart(server, DURABLE))).toEqual(OLD);
  });

  test("does not get its first base file in the middle of a script on SHUTDOWN NOSAVE", async () => {
    const [server, client] = await startWithKeys(STANDALONE);
    await client.ok("SAVE");
    const before = [
      ["MULTI"],
      ["SET", "x", 1],
      ["SET", "y", 1],
      ["CONFIG", "SET", "appendonly", "yes"],
      ["EXEC"],
    ];
    await startLongScript(server, twoWrites(GATE), { keys: KEYS, before });
    client.write(encodeRequest(["SHUTDOWN", "NOSAVE", "FORCE"]));
    await server.child.exited;
    expect(await values(await restart(server, DURABLE))).toEqual(OLD);
  });

  test("gets one transaction when redis.set_repl excludes some writes from replication", async () => {
    const [server, client] = await startWithKeys(DURABLE);
    await client.must("EVAL", twoWrites("redis.set_repl(redis.REPL_AOF)"), 2, ...KEYS);
    const aof = await Bun.file(`${server.dir}/appendonlydir/appendonly.aof.1.incr.aof`).text();
    const unit = [["MULTI"], ["set", KEYS[0]!, "new"], ["set", KEYS[1]!, "new"], ["EXEC"]];
    expect(withoutChecksums(aof)).toEndWith(Buffer.concat(unit.map(encodeRequest)).toString());
  });
});

test("WAIT after a long script covers the script's writes", async () => {
  const [master] = await startWithKeys(STANDALONE);
  const replica = await startSlotmesh(scope, STANDALONE);
  const client = await master.connect();
  await untilCaughtUp(client, await attachReplica(replica, master));
  await client.ok("CONFIG", "SET", "busy-reply-threshold", 20);
  expect(await client.ask("WAIT", 1, LIMIT_MS)).toBe(1);
  replica.child.kill("SIGSTOP");
  scope.defer(() => replica.child.kill("SIGCONT"));
  await client.must("EVAL", twoWrites(spin(100)), 2, ...KEYS);
  expect(await client.ask("WAIT", 1, 100)).toBe(0);
});

test("a script waits for MIGRATE, even for keys that it does not declare", async () => {
  const [server, client] = await startWithKeys(STANDALONE);
  const target = await FakeTarget.start(scope);
  const migrated = (await server.connect()).ask("MIGRATE", "127.0.0.1", target.port, KEYS[1]!, 0, LIMIT_MS);
  await target.untilReceived(2);
  const script = `redis.call('set', KEYS[1], 'new') redis.call('set', '${KEYS[1]}', 'new') return 1`;
  const reply = (await server.connect()).ask("EVAL", script, 1, KEYS[0]!);
  await eventually(async () => (await client.text("CLIENT", "LIST")).includes("cmd=eval"));
  target.write("+OK\r\n+OK\r\n");
  expect([await migrated, await reply, await values(client)]).toEqual(["OK", 1, NEW]);
});
