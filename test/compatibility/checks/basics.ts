// Checks the files that nearly every release writes. The expected contents come from a redis-server that runs the
// commands that wrote the data.
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import type { Scope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { clusterInfo, nodesOf, untilAgreed, untilReplicating } from "../../support/cluster.ts";
import { freePorts } from "../../support/ports.ts";
import { startRedis } from "../../support/servers.ts";
import {
  apply,
  type Command,
  contentsOf,
  INCREMENT_COMMANDS,
  JOURNAL_COMMANDS,
  keyCommands,
  keysOf,
  serverCommands,
} from "../dataset.ts";
import { type Release, restore, storedIdentity } from "../stored.ts";
import { consecutivePorts, spawnSlotmesh, START_MS, startNode, startSupervisor } from "../subject.ts";

/** Starts a redis-server, runs the commands on it, and returns its client. */
async function redisAfter(scope: Scope, commands: readonly Command[]): Promise<Client> {
  const redis = await (await startRedis(scope)).connect();
  await apply(redis, commands);
  return redis;
}

async function connect(scope: Scope, port: number, password?: string): Promise<Client> {
  const client = await Client.open(port, password === undefined ? {} : { password });
  scope.defer(() => client.close());
  return client;
}

/** Starts a node from a configuration file alone, without flags. */
async function startFromFile(
  scope: Scope,
  command: string,
  file: string,
  port: number,
  password?: string,
): Promise<Client> {
  await spawnSlotmesh(scope, [command, file]).waitForOutput("Ready to accept connections", START_MS);
  return await connect(scope, port, password);
}

/** Converts a flat list of names and values to an object. */
function fieldsOf(reply: unknown): Record<string, string> {
  const words = reply as string[];
  return Object.fromEntries(words.flatMap((word, i) => (i % 2 === 0 ? [[word, words[i + 1]!]] : [])));
}

/** Reads server/ and cluster/. */
export function checkSnapshots(scope: Scope, release: Release): void {
  test("loads dump.rdb and a rewritten configuration file", async () => {
    const [port] = await consecutivePorts(1);
    const dir = restore(scope, release, "server", [port]);
    const client = await startFromFile(scope, "server", `${dir}/server.conf`, port, 'pa ss"word');
    const settings = { maxmemory: "67108864", "maxmemory-policy": "allkeys-lfu", save: "900 1" };
    expect(fieldsOf(await client.ask("CONFIG", "GET", ...Object.keys(settings)))).toEqual(settings);
    const expected = await contentsOf(await redisAfter(scope, serverCommands(release)), release);
    expect(await contentsOf(client, release)).toEqual(expected);
  });

  test("loads a cluster directory that was written after a failover", async () => {
    const ports = await consecutivePorts(4);
    const dir = restore(scope, release, "cluster", ports);
    const supervisor = await startSupervisor(scope, ports[0], [
      "--masters",
      2,
      "--replicas",
      1,
      "--dir",
      dir,
    ]);
    const stored = ports.map((_, i) => storedIdentity(release, `cluster/node-${i + 1}/nodes.conf`));
    const nodes = await untilAgreed(ports);
    expect(nodes.toSorted((a, b) => a.port - b.port)).toMatchObject([
      { id: stored[0]!.id, flags: ["slave"], master: stored[2]!.id },
      { ...stored[1], flags: ["master"], slots: ["8192-16383"] },
      { ...stored[2], flags: ["master"], slots: ["0-8191"] },
      { id: stored[3]!.id, flags: ["slave"], master: stored[1]!.id },
    ]);
    await untilReplicating([ports[0], ports[3]!]);
    const keys = await Promise.all(
      ports.map(async (port) => {
        const client = await connect(scope, port);
        await client.ok("READONLY");
        return await keysOf(client);
      }),
    );
    expect({ ...keys[1], ...keys[2] }).toEqual(await keysOf(await redisAfter(scope, keyCommands(release))));
    expect([keys[0], keys[3]]).toEqual([keys[2], keys[1]]);
    await supervisor.stop();
  });
}

/** Reads aof/, nodes-journal/ and sentinel/. */
export function checkLogs(scope: Scope, release: Release): void {
  test("loads an AOF whose last writes are only in its journal", async () => {
    const dir = restore(scope, release, "aof");
    const commands = [...serverCommands(release), ...INCREMENT_COMMANDS, ...JOURNAL_COMMANDS];
    const expected = await contentsOf(await redisAfter(scope, commands), release);
    const flags = { "cluster-enabled": "no", appendonly: "yes", appendfsync: "always", save: "" };
    // Start twice: the second start must load the files that the first start left behind.
    for (let start = 1; start <= 2; start++) {
      const server = await startNode(scope, ["server"], flags, { dir });
      expect(await contentsOf(await server.connect(), release)).toEqual(expected);
      await server.stop("SIGKILL");
    }
  });

  test("loads a nodes.conf whose last change is only in its journal", async () => {
    const server = await startNode(scope, ["server"], {}, { dir: restore(scope, release, "nodes-journal") });
    const { id } = storedIdentity(release, "nodes-journal/nodes.conf");
    expect(await nodesOf(server.port)).toMatchObject([
      { id, port: server.port, flags: ["master"], configEpoch: 7, slots: ["0-100", "200"] },
    ]);
    expect(await clusterInfo(server.port)).toMatchObject({ cluster_current_epoch: "7" });
  });

  test("loads a sentinel.conf that was rewritten after a failover", async () => {
    const ports = await freePorts(4);
    const [replica, master, own, peer] = ports.map(String);
    const file = `${restore(scope, release, "sentinel", ports)}/sentinel.conf`;
    const text = readFileSync(file, "utf8");
    const sentinel = await startFromFile(scope, "sentinel", file, Number(own));
    const list = async (...words: string[]): Promise<Record<string, string>[]> =>
      ((await sentinel.ask("SENTINEL", ...words)) as unknown[]).map(fieldsOf);
    expect(await sentinel.ask("SENTINEL", "MYID")).toBe(/myid (\w+)/.exec(text)![1]!);
    expect(await list("MASTERS")).toMatchObject([
      {
        name: "mymaster",
        ip: "127.0.0.1",
        port: master,
        quorum: "2",
        "config-epoch": "1",
        "down-after-milliseconds": "60000",
        "failover-timeout": "10000",
        "parallel-syncs": "3",
      },
    ]);
    expect(await list("REPLICAS", "mymaster")).toMatchObject([{ ip: "127.0.0.1", port: replica }]);
    const runid = /known-sentinel .* (\w+)$/m.exec(text)![1];
    expect(await list("SENTINELS", "mymaster")).toMatchObject([{ ip: "127.0.0.1", port: peer, runid }]);
    await sentinel.ok("SENTINEL", "FLUSHCONFIG");
    const state = text.split("\n").filter((line) => line.startsWith("sentinel "));
    expect(readFileSync(file, "utf8").split("\n")).toEqual(expect.arrayContaining(state));
  });
}
