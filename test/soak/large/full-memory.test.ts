// Fills a node to the real ceiling of 4 GiB, and runs everything that a full node must still do. It needs about
// 10 GB of memory and of disk space.
import { expect, test } from "bun:test";
import { Scope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { info, untilAgreed, untilOk } from "../../support/cluster.ts";
import { eventually } from "../../support/eventually.ts";
import { slotOf } from "../../support/load/slots.ts";
import { encodeRequest } from "../../support/resp.ts";
import { type Flags, ownAllSlots, type Server, startSlotmesh } from "../../support/servers.ts";

const STEP_MS = 600_000;
const FLAGS: Flags = {
  "auto-aof-rewrite-percentage": 0,
  "cluster-node-timeout": STEP_MS,
  "repl-diskless-sync-delay": 0,
};

const tagOf = (batch: number) => `{${String(batch).padStart(6, "0")}}`;

/** Sends MSETs until -OOM. Each has its own hash tag. Returns the number of the refused one. */
async function fill(client: Client, firstBatch: number, keysPerBatch: number, value: string) {
  const pairs = Array.from({ length: keysPerBatch }, (_, index) => [tagOf(0) + index, value]);
  const request = encodeRequest(["MSET", ...pairs.flat()]);
  const offsets = Array.from(request.toString().matchAll(/\{/g), ({ index }) => index);
  for (let batch = firstBatch; ; batch++) {
    const tag = Buffer.from(tagOf(batch));
    for (const offset of offsets) request.set(tag, offset);
    client.write(request);
    const reply = String((await client.read(STEP_MS)).raw);
    if (reply === "+OK\r\n") continue;
    expect(reply).toStartWith("-OOM");
    return batch;
  }
}

const untilField = ({ port }: Server, section: string, field: string, value: string) =>
  eventually(async () => (await info(port, section))[field] === value, STEP_MS, `${field} is ${value}`);

async function exercise(scope: Scope, valueBytes: number, keysPerBatch: number, engine: string) {
  const common = { ...FLAGS, engine };
  const value = "v".repeat(valueBytes);
  let server = await startSlotmesh(scope, { ...common, appendonly: "yes" });
  let client = await server.connect();
  await ownAllSlots(server);
  const batches = await fill(client, 0, keysPerBatch, value);
  await fill(client, batches, 10, "small");
  const memory = await info(server.port, "memory");
  expect(Number(memory["allocator_allocated"])).toBeGreaterThan(3.8 * 2 ** 30);
  expect(Number(memory["memory_headroom"])).toBeLessThan(1000);

  const keyCount = await client.ask("DBSIZE");
  const expectData = async (from: Client) => {
    expect(await from.ask("DBSIZE")).toBe(keyCount);
    for (let batch = batches - 1; batch >= 0; batch -= batches >> 5)
      expect(await from.ask("MGET", `${tagOf(batch)}0`)).toEqual([value]);
  };
  const restart = async (flags: Flags) => {
    client.write("SHUTDOWN\r\n");
    expect((await server.child.exited).code).toBe(0);
    const { dir, port } = server;
    server = await startSlotmesh(scope, { ...common, ...flags }, { dir, port, startMs: STEP_MS });
    await untilField(server, "persistence", "loading", "0");
    await untilOk([port]);
    await expectData((client = await server.connect()));
  };

  await restart({ appendonly: "yes" });
  await client.text("BGREWRITEAOF");
  await untilField(server, "persistence", "aof_rewrite_in_progress", "0");
  expect((await info(server.port, "persistence"))["aof_last_bgrewrite_status"]).toBe("ok");
  await restart({ appendonly: "yes", save: "3600 1" });
  await client.text("BGSAVE");
  await untilField(server, "persistence", "rdb_bgsave_in_progress", "0");
  expect((await info(server.port, "persistence"))["rdb_last_bgsave_status"]).toBe("ok");
  await restart({});

  const [replica, target] = [await startSlotmesh(scope, common), await startSlotmesh(scope, common)];
  const [onReplica, onTarget] = [await replica.connect(), await target.connect()];
  for (const other of [onReplica, onTarget]) await other.ok("CLUSTER", "MEET", "127.0.0.1", server.port);
  await untilAgreed([server.port, replica.port, target.port]);
  await onReplica.ok("CLUSTER", "REPLICATE", await client.text("CLUSTER", "MYID"));
  await untilField(replica, "replication", "master_link_status", "up");
  await onReplica.ok("READONLY");
  await expectData(onReplica);

  expect(((await client.ask("SCAN", 0, "COUNT", 1000)) as string[][])[1]!.length).toBeGreaterThan(0);
  expect(await client.ask("PEXPIRE", `${tagOf(0)}0`, 1)).toBe(1);
  await untilField(server, "stats", "expired_keys", "1");
  expect(await client.ask("DEL", `${tagOf(1)}0`)).toBe(1);
  await fill(client, 500_000, 10, "small");

  const [slot, targetId] = [slotOf(tagOf(2)), await onTarget.text("CLUSTER", "MYID")];
  await client.ok("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot, slot, "NODE", targetId);
  await eventually(async () => (await onTarget.ask("GET", `${tagOf(2)}0`)) === value, STEP_MS);

  // More than the reserve, in values that fit in no gap.
  await client.ok("CONFIG", "SET", "maxmemory-policy", "allkeys-lru");
  const large = Buffer.alloc(5_000_000);
  for (let index = 0; index < 50; index++) {
    await client.ok("SET", `${tagOf(3)}large${index}`, large);
    expect(await client.ask("WAIT", 1, 0)).toBe(1);
  }
  expect(Number((await info(server.port, "memory"))["allocator_allocated"])).toBeGreaterThan(3.7 * 2 ** 30);
  await eventually(async () => (await onReplica.ask("DBSIZE")) === (await client.ask("DBSIZE")), STEP_MS);
  expect((await info(server.port, "stats"))["sync_full"]).toBe("1");
}

// The debug engine checks a whole slot after each write, so it needs about ten minutes to load the small values.
test.each([
  [1_000_000, 1, "debug"],
  [200, 1000, "release"],
])(
  "a node that is full of values of %d bytes keeps working",
  async (valueBytes, keysPerBatch, engine) => {
    const scope = new Scope();
    await exercise(scope, valueBytes, keysPerBatch, engine).finally(() => scope.close());
  },
  3 * STEP_MS,
);
