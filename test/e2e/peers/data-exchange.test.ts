// Moves data between slotmesh and the current releases of Redis and Valkey: by replication, MIGRATE and files.
import { afterEach, describe, expect, test } from "bun:test";
import { join } from "node:path";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { describeData, FAR_FUTURE_MS, writeSample } from "../../support/rdb/peer-data.ts";
import { hasPeer, type PeerName, peerProgram, PEERS, startPeer } from "../../support/peers.ts";
import { run } from "../../support/process.ts";
import { variants } from "../../support/repetitions.ts";
import { attachReplica, replicationInfo, untilCaughtUp } from "../../support/replication/replication.ts";
import { type Flags, startSlotmesh } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
afterEach(() => scope.close());
/** A high `hz` shortens the peers' waits for their snapshot processes. */
const FLAGS = { "cluster-enabled": "no", "repl-diskless-sync-delay": 0, hz: 100 };
const TIMEOUT_MS = 60_000;

async function started(name: PeerName | "slotmesh", extra: Flags = {}) {
  const flags = { ...FLAGS, ...extra };
  const server = await (name === "slotmesh" ? startSlotmesh(scope, flags) : startPeer(scope, name, flags));
  return [server, await server.connect()] as const;
}

/** Writes the sample, and a hash that is serialized in several steps. */
async function fill(client: Client, prefix: string): Promise<void> {
  await writeSample(client, prefix);
  const pairs = Array.from({ length: 5000 }, (_, i) => [`field:${i}`, `value:${i}`]).flat();
  await client.must("HSET", `${prefix}large`, ...pairs);
  await client.must("HPEXPIREAT", `${prefix}large`, FAR_FUTURE_MS, "FIELDS", 2, "field:1", "field:4000");
}

async function expectReplicated(master: Client, replica: Client): Promise<void> {
  await untilCaughtUp(master, replica);
  expect(await describeData(replica)).toEqual(await describeData(master));
}

for (const name of PEERS) {
  const otherName = name === "redis" ? "valkey" : "redis";

  describe.skipIf(!PEERS.every(hasPeer))(name, () => {
    test.each(variants(["yes", "no"], PEERS.indexOf(name)))(
      `replicates through slotmesh to ${otherName}, with repl-diskless-sync %s`,
      async (diskless) => {
        const [[master, writer], [middle], [last]] = await Promise.all([
          started(name, { "repl-diskless-sync": diskless }),
          started("slotmesh"),
          started(otherName),
        ]);
        await fill(writer, "full:");
        const replicas = [await attachReplica(middle, master), await attachReplica(last, middle)];
        await writer.must("CLIENT", "KILL", "TYPE", "replica");
        await fill(writer, "partial:");
        for (const replica of replicas) await expectReplicated(writer, replica);
        expect(await writer.text("INFO", "stats")).toContain("sync_full:1\r\nsync_partial_ok:1");
      },
      TIMEOUT_MS,
    );

    test(
      `exchanges keys by MIGRATE with a slotmesh master that has a ${otherName} replica`,
      async () => {
        const [[peer, theirs], [master, ours], [other]] = await Promise.all([
          started(name),
          started("slotmesh"),
          started(otherName),
        ]);
        const replica = await attachReplica(other, master);
        await fill(theirs, "");
        const expected = await describeData(theirs);
        const migrate = (port: number, ...options: string[]) => [
          "MIGRATE",
          "127.0.0.1",
          port,
          "",
          0,
          TIMEOUT_MS,
          ...options,
          "KEYS",
          ...Object.keys(expected),
        ];
        await theirs.ok(...migrate(master.port));
        expect(await describeData(ours)).toEqual(expected);
        await expectReplicated(ours, replica);

        await theirs.ok("SET", "list", "taken");
        expect(await ours.ask(...migrate(peer.port))).toContain("BUSYKEY");
        expect(await ours.ask("KEYS", "*")).toEqual(["list"]);
        await ours.ok(...migrate(peer.port, "REPLACE"));
        expect(await describeData(theirs)).toEqual(expected);
        await fill(ours, "own:");
        await expectReplicated(ours, replica);
      },
      TIMEOUT_MS,
    );

    test(
      "opens a backup that its CLI has downloaded from slotmesh",
      async () => {
        const [server, ours] = await started("slotmesh", { "rdb-dialect": name });
        await fill(ours, "");
        const dir = tempDir(scope);
        const { code } = await run([
          peerProgram(name, "cli"),
          "-p",
          String(server.port),
          "--rdb",
          join(dir, "dump.rdb"),
        ]);
        expect(code).toBe(0);
        const theirs = await (await startPeer(scope, name, {}, { dir })).connect();
        expect(await describeData(theirs)).toEqual(await describeData(ours));
      },
      TIMEOUT_MS,
    );
  });
}

test.skipIf(!hasPeer("redis"))(
  "a replica keeps its data and reports the reason while its master has an array",
  async () => {
    const [[master, writer], [server]] = await Promise.all([started("redis"), started("slotmesh")]);
    await writer.ok("SET", "before", 1);
    const replica = await attachReplica(server, master);
    await writer.mustAll([
      ["ARSET", "numbers", 0, "x"],
      ["SET", "after", 1],
    ]);
    const reason = "cannot load key numbers: slotmesh does not support an array";
    await eventually(
      async () => (await replicationInfo(replica)).get("master_sync_error") === reason,
      reason,
    );
    expect(await replica.text("INFO", "keyspace")).toContain("db0:keys=1,");
    expect(await replica.ask("GET", "after")).toStartWith("-MASTERDOWN");
    await writer.must("DEL", "numbers");
    await expectReplicated(writer, replica);
    expect((await replicationInfo(replica)).has("master_sync_error")).toBe(false);
  },
  TIMEOUT_MS,
);
