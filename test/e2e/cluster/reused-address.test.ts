// An empty server starts at the address of a dead master, in a cluster of slotmesh and Redis nodes.
import { expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import {
  createWithCli,
  info,
  shortenNodeTimeout,
  startNodes,
  untilAgreed,
  untilOk,
  untilReplicating,
} from "../../support/cluster.ts";
import { eventually } from "../../support/eventually.ts";
import { slotmesh, TESTED_RUNTIME } from "../../support/install/runtimes.ts";
import { run } from "../../support/process.ts";
import { type Server, startRedis7, startSlotmesh } from "../../support/servers.ts";

const scope = fileScope();
/** In slot 3300, which the first master owns. */
const KEY = "b";
const FAILOVER_MS = 90_000;

/** Forms a cluster in which the first master has a key and a replica, and kills that master. Returns its ID. */
async function loseFirstMaster(masters: readonly Server[], replica: Server): Promise<string> {
  await createWithCli(masters, 0);
  const [master, standby] = await Promise.all([masters[0]!.connect(), replica.connect()]);
  const id = await master.text("CLUSTER", "MYID");
  const ports = [...masters, replica].map(({ port }) => port);
  for (const { port } of masters) await standby.ok("CLUSTER", "MEET", "127.0.0.1", port);
  await eventually(async () => (await standby.ask("CLUSTER", "REPLICATE", id)) === "OK");
  await untilAgreed(ports);
  await untilOk(ports);
  await untilReplicating([replica.port]);
  await master.ok("SET", KEY, "old");
  await master.must("WAIT", 1, 0);
  await masters[0]!.stop("SIGKILL");
  await shortenNodeTimeout([...masters, replica]);
  return id;
}

async function untilPromoted(replica: Server): Promise<void> {
  await eventually(async () => (await info(replica.port, "replication"))["role"] === "master", FAILOVER_MS);
  await untilOk([replica.port]);
}

test("an empty node among Redis nodes takes no write, and joins by the remedy in its log", async () => {
  const [replica, ...masters] = await startNodes(scope, { redis: 4 });
  const id = await loseFirstMaster(masters, replica!);
  const empty = await startSlotmesh(scope, {}, { port: masters[0]!.port });
  await empty.child.waitForOutput("its address belongs to a cluster");
  await untilPromoted(replica!);
  const client = await empty.connect();
  await expect(client.must("SET", KEY, "new")).rejects.toThrow("CLUSTERDOWN");
  for (const words of [
    ["drain", id],
    ["add-node", empty.address, "--replica-of", "fewest"],
  ]) {
    const result = await run([
      ...slotmesh(TESTED_RUNTIME),
      ...words,
      "--port",
      String(replica!.port),
      "--yes",
    ]);
    expect(result).toMatchObject({ code: 0 });
  }
  await untilOk([empty.port]);
  await expect(client.must("SET", KEY, "new")).rejects.toThrow("MOVED");
  expect(await (await replica!.connect()).text("GET", KEY)).toBe("old");
});

test("a replica does not sync with an empty Redis server at its master's address", async () => {
  const [replica, ...masters] = await startNodes(scope, { ours: 4 });
  await loseFirstMaster(masters, replica!);
  await startRedis7(scope, {}, { port: masters[0]!.port });
  await untilPromoted(replica!);
  expect(await (await replica!.connect()).ask("GET", KEY)).toBe("old");
});
