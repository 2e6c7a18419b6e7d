// Tests slotmesh's `join` function, which forms a cluster from running nodes. The nodes here are real
// redis-servers, because the commands and the readiness check of `join` must work with Redis too.
import { afterEach, expect, test } from "bun:test";
import { CommandLink } from "../../../src/client/command-link.ts";
import { join } from "../../../src/local-cluster/join.ts";
import { fileScope } from "../../support/cleanup.ts";
import { nodesOf } from "../../support/cluster.ts";
import { eventually } from "../../support/eventually.ts";
import { redisCli, startRedis7, type Server } from "../../support/servers.ts";

const scope = fileScope();
const TIMEOUT_MS = 30_000;
const links: CommandLink[] = [];

afterEach(() => {
  for (const link of links.splice(0)) link.close();
});

async function startNodes(count: number): Promise<Server[]> {
  const flags = {
    "cluster-enabled": "yes",
    "cluster-node-timeout": 10_000,
    "repl-diskless-sync-delay": 0,
    "repl-ping-replica-period": 1, // frequent PINGs raise the replication offset: CLUSTER SLOTS omits a replica whose offset is 0
  };
  return await Promise.all(Array.from({ length: count }, () => startRedis7(scope, flags)));
}

async function connect(servers: readonly Server[]): Promise<CommandLink[]> {
  const opened = await Promise.all(
    servers.map(({ port }) => CommandLink.open({ host: "127.0.0.1", port }, TIMEOUT_MS)),
  );
  links.push(...opened);
  return opened;
}

test("join forms a cluster from empty nodes, and a second join changes nothing", async () => {
  const servers = await startNodes(4);
  const opened = await connect(servers);
  const shape = { masters: 2, timeoutMs: TIMEOUT_MS };
  const { view, created } = await join(opened, shape);
  expect(created).toBe(true);
  const byPort = new Map(view.nodes.map((node) => [node.port, node]));
  const [first, second, third, fourth] = servers.map(({ port }) => byPort.get(port));
  expect(first?.slots).toEqual([{ start: 0, end: 8191 }]);
  expect(second?.slots).toEqual([{ start: 8192, end: 16383 }]);
  expect([third?.masterId, fourth?.masterId]).toEqual([first?.id, second?.id]);
  expect(await redisCli(["--cluster", "check", servers[0]!.address])).toContain(
    "[OK] All 16384 slots covered.",
  );

  const again = await join(opened, shape);
  expect(again.created).toBe(false);
  expect(again.view.nodes.map(({ id }) => id).toSorted()).toEqual(view.nodes.map(({ id }) => id).toSorted());
});

test("join completes a partly formed cluster", async () => {
  const servers = await startNodes(3);
  const opened = await connect(servers);
  await opened[0]!.text("CLUSTER", "SET-CONFIG-EPOCH", 1);
  await opened[0]!.text("CLUSTER", "ADDSLOTSRANGE", 0, 99, 200, 16383);
  await opened[0]!.text("CLUSTER", "MEET", "127.0.0.1", servers[1]!.port);
  const haveMet = async (): Promise<boolean> => (await nodesOf(servers[1]!.port)).length === 2;
  await eventually(haveMet, "the two nodes know each other");
  const { view } = await join(opened, { masters: 1, timeoutMs: TIMEOUT_MS });
  const master = view.nodes.find(({ port }) => port === servers[0]!.port);
  expect(master?.slots).toEqual([{ start: 0, end: 16383 }]);
  expect(view.nodes.filter(({ masterId }) => masterId === master?.id).length).toBe(2);
});

test("join reports the unmet condition on timeout", async () => {
  const opened = await connect(await startNodes(1));
  const joining = join(opened, { masters: 2, timeoutMs: 300 });
  await expect(joining).rejects.toThrow(/not ready: .*8192 of 16384 slots/);
});
