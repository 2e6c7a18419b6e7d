// Tests manual failover, automatic failover and failover on shutdown. No key may be lost, and all nodes must agree on
// the final configuration.
import { describe, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import {
  createWithCli,
  nodesOf,
  shortenNodeTimeout,
  startNodes,
  untilAgreed,
  untilElectable,
  untilOk,
  type NodeLine,
} from "../../support/cluster.ts";
import { eventually } from "../../support/eventually.ts";
import { longTest, variants } from "../../support/repetitions.ts";
import { redisCli, type Server } from "../../support/servers.ts";

const scope = fileScope();
const KEYS = Array.from({ length: 40 }, (_, i) => `key:${i}`);

const isReplica = (node: NodeLine | undefined): boolean => node?.flags.includes("slave") === true;

async function lineOf(port: number, id: string): Promise<NodeLine | undefined> {
  return (await nodesOf(port)).find((seen) => seen.id === id);
}

async function expectKeys(port: number): Promise<void> {
  const commands = KEYS.map((key) => `get ${key}\n`).join("");
  const seen = await redisCli(["-c", "-p", port], { stdin: commands });
  const values = seen.split("\n").filter((line) => line.startsWith("value of "));
  expect(values).toEqual(KEYS.map((key) => `value of ${key}`));
}

async function start(kinds: {
  ours: number;
  redis?: number;
}): Promise<{ servers: Server[]; nodes: NodeLine[] }> {
  const servers = await startNodes(scope, kinds);
  const ports = servers.map(({ port }) => port);
  await createWithCli(servers, 1);
  const nodes = await untilAgreed(ports);
  await untilOk(ports);
  await untilElectable(nodes.filter(isReplica).map(({ port }) => port));
  await redisCli(["-c", "-p", ports[0]!], {
    stdin: KEYS.map((key) => `set ${key} "value of ${key}"\n`).join(""),
  });
  return { servers, nodes };
}

describe.each(variants([{ ours: 6 }, { ours: 3, redis: 3 }], 1))("a cluster of %p", (kinds) => {
  test("fails over every master manually, then replaces a killed master", async () => {
    const { servers, nodes } = await start(kinds);
    const ports = servers.map(({ port }) => port);
    const replicas = nodes.filter(isReplica);
    for (const replica of replicas) {
      expect(await redisCli(["-p", replica.port, "cluster", "failover"])).toBe("OK\n");
      const master = nodes.find(({ id }) => id === replica.master)!;
      await eventually(async () => isReplica(await lineOf(master.port, master.id)));
    }
    await untilAgreed(ports);
    await untilOk(ports);
    const former = nodes.filter((seen) => !isReplica(seen));
    await untilElectable(former.map(({ port }) => port));
    await expectKeys(ports[0]!);

    const [victim] = replicas;
    const candidate = former.find(({ id }) => id === victim!.master)!;
    await servers.find(({ port }) => port === victim!.port)!.stop("SIGKILL");
    await shortenNodeTimeout(servers);
    const left = ports.filter((port) => port !== victim!.port);
    await eventually(async () => (await lineOf(left[0]!, candidate.id))?.flags.includes("master"));
    await untilOk(left);
    await expectKeys(left[0]!);
  });
});

// Outside a soak, sim/whole/scenarios/replica-promotion.test.ts covers the failover on shutdown.
longTest("with auto-failover-on-shutdown, a Redis replica is promoted before its master exits", async () => {
  const { servers, nodes } = await start({ ours: 3, redis: 3 });
  const candidate = nodes.find(isReplica)!;
  const master = servers.find(({ port }) => port === nodes.find(({ id }) => id === candidate.master)!.port)!;
  const client = await master.connect();
  await client.ok("CONFIG", "SET", "auto-failover-on-shutdown", "yes");
  void client.ask("SHUTDOWN").catch(() => {});
  await master.child.exited;
  // Check immediately. This rules out an automatic failover, which would first have to wait for the node
  // timeout.
  expect(isReplica(await lineOf(candidate.port, candidate.id))).toBe(false);
  await expectKeys(candidate.port);
});
