// Tests the AOF with real processes that are killed while clients write. Every acknowledged write must
// survive the restart.
import { expect, test } from "bun:test";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileScope } from "../../support/cleanup.ts";
import { Closed } from "../../support/client.ts";
import {
  createWithCli,
  nodesOf,
  startNodes,
  untilAgreed,
  untilOk,
  untilReplicating,
} from "../../support/cluster.ts";
import { eventually } from "../../support/eventually.ts";
import { seeded } from "../../support/random.ts";
import { killUnderLoad } from "../../support/persistence/killed-writers.ts";
import { longTest } from "../../support/repetitions.ts";
import { type Flags, redisCli, startSlotmesh, startSubject } from "../../support/servers.ts";
import { canMount, smallDisk } from "../../support/persistence/disks.ts";

const hasTmpfs = await canMount(smallDisk);

const scope = fileScope();

test(
  "a server that is killed during writes keeps every acknowledged write",
  () =>
    seeded((random) => killUnderLoad(scope, { policies: ["always", "everysec"], rounds: [0, 1], random })),
  180_000, // fsync can be slow on a shared disk
);

longTest(
  "a killed cluster master that restarts within the node timeout keeps every acknowledged write",
  async () => {
    const flags: Flags = {
      "cluster-enabled": "yes",
      "cluster-node-timeout": 60_000,
      "repl-diskless-sync-delay": 0,
      appendonly: "yes",
      appendfsync: "always",
    };
    const servers = await startNodes(scope, { ours: 4 }, flags);
    const [master, other, , replica] = servers as [...typeof servers] & { length: 4 };
    await createWithCli(servers.slice(0, 3), 0);
    const { id } = (await nodesOf(master!.port)).find(({ port }) => port === master!.port)!;
    await redisCli([
      "--cluster",
      "add-node",
      replica!.address,
      other!.address,
      "--cluster-slave",
      "--cluster-master-id",
      id,
    ]);
    await untilReplicating([replica!.port]);

    const KEY = "{06S}count"; // hashes to slot 0
    const client = await master!.connect();
    let acknowledged = 0;
    const killed = (async () => {
      for (;;) acknowledged = Number(await client.ask("INCR", KEY));
    })().catch((error: unknown) => expect(error).toBeInstanceOf(Closed));
    await eventually(() => acknowledged >= 200, "200 writes are acknowledged");
    await master!.stop("SIGKILL");
    await killed;

    const { port, dir } = master!;
    const restarted = await (await startSubject(scope, flags, { port, dir })).connect();
    const ports = servers.map((server) => server.port);
    await untilOk(ports);
    const found = Number(await restarted.ask("GET", KEY));
    expect([acknowledged, acknowledged + 1]).toContain(found); // the last INCR may have been written but not acknowledged
    expect((await untilAgreed(ports)).find((node) => node.id === id)!.flags).toContain("master");
    const isReplicated = async (): Promise<boolean> => {
      const reads = await replica!.connect();
      await reads.ok("READONLY");
      return Number(await reads.ask("GET", KEY)) === found;
    };
    await eventually(isReplicated, "the replica has the same value");
  },
);

test.skipIf(!hasTmpfs)(
  "writes fail while the disk is full and resume when space is freed, and no acknowledged write is lost",
  async () => {
    const dir = await smallDisk(scope, 3);
    const ballast = join(dir, "ballast");
    writeFileSync(ballast, new Uint8Array(1 << 20));
    const flags: Flags = { "cluster-enabled": "no", appendonly: "yes", appendfsync: "everysec", save: "" };
    const server = await startSlotmesh(scope, flags, { dir });
    let client = await server.connect();
    let acknowledged = 0;
    const write = async (): Promise<string> => {
      const reply = await client.text("SET", `key:${acknowledged}`, "x".repeat(10_000)).catch(String);
      if (reply === "OK") acknowledged++;
      return reply;
    };
    let reply = await write();
    while (reply === "OK") reply = await write();
    expect(reply).toContain("the server closed the connection");
    client = await server.connect();
    expect(await write()).toContain("-MISCONF Errors writing to the AOF file: No space left on device");
    expect(await client.ask("SHUTDOWN")).toBe("-ERR Errors trying to SHUTDOWN. Check logs.");
    rmSync(ballast);
    await eventually(async () => (await write()) === "OK", "writes succeed again");
    await server.stop("SIGKILL");
    const restarted = await (await startSlotmesh(scope, flags, { dir })).connect();
    expect(await restarted.ask("DBSIZE")).toBe(acknowledged);
  },
);
