// Grows and shrinks a real cluster with `slotmesh add-node`, `rebalance` and `drain`, also under client load.
import { afterEach, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { ClusterLoad } from "../../support/clusters/cluster-load.ts";
import { changes, fill, readContents } from "../../support/clusters/cluster-data.ts";
import {
  type NodeLine,
  nodesOf,
  startCluster,
  startNodes,
  untilAgreed,
  untilReplicating,
} from "../../support/cluster.ts";
import { operate } from "../../support/clusters/operations.ts";
import { eventually } from "../../support/eventually.ts";
import { type Child, type ExitResult, spawn } from "../../support/process.ts";
import { longTest, repetitions } from "../../support/repetitions.ts";
import { MAIN, type Server, startSlotmesh } from "../../support/servers.ts";

const scope = fileScope();
afterEach(() => scope.close());
const RUN_MS = 240_000;

function begin(entry: Server, ...words: (string | number)[]): Child {
  const command = [process.execPath, MAIN, ...words.map(String), "--port", String(entry.port)];
  return spawn(scope, command, { stdin: "open" });
}

async function run(entry: Server, ...words: (string | number)[]): Promise<string> {
  const { code, output }: ExitResult = await begin(entry, ...words, "--yes").exited;
  expect(code, output).toBe(0);
  return output;
}

const slotCount = ({ slots }: NodeLine): number =>
  slots.reduce((sum, range) => {
    const [start = 0, end = start] = range.split("-").map(Number);
    return sum + end - start + 1;
  }, 0);

/**
 * Returns the topology as the node `entry` sees it. The result maps each port to the slot count of a master,
 * or to "replica of" and the master's port.
 */
async function shares(entry: Server): Promise<Record<number, number | string>> {
  const nodes = await nodesOf(entry.port);
  const shareOf = (node: NodeLine): number | string =>
    node.master === "-" ? slotCount(node) : `replica of ${nodes.find(({ id }) => id === node.master)?.port}`;
  return Object.fromEntries(nodes.map((node) => [node.port, shareOf(node)]));
}

test(
  "a master joins, gets a replica and is drained, without errors or lost writes for clients",
  async () => {
    const { servers } = await startCluster(scope, { ours: 3 }, 0);
    const [a, b, c] = servers as [Server, Server, Server];
    const [d, e] = (await startNodes(scope, { ours: 2 })) as [Server, Server];
    await fill(a.port, repetitions(4, 100));
    const data = await readContents([a.port, b.port, c.port]);
    const client = await a.connect();
    await client.text(
      "FUNCTION",
      "LOAD",
      "#!lua name=l\nredis.register_function('f', function() return 'é' end)",
    );
    const load = new ClusterLoad({ ports: [a.port, b.port, c.port], rate: repetitions(30, 100) });
    scope.defer(() => load.close());
    await load.start();

    await operate(a.port, `add-node ${d.address}`);
    expect(await (await d.connect()).ask("FCALL", "f", 0)).toBe("é");
    expect(await shares(b)).toEqual({ [a.port]: 4096, [b.port]: 4096, [c.port]: 4096, [d.port]: 4096 });
    await operate(a.port, `add-node ${e.port} --replica-of ${d.port}`);
    await untilReplicating([e.port]);
    expect(changes(data, await readContents([a.port, b.port, c.port, d.port]))).toEqual([]);

    const output = await run(d, "drain", d.port);
    expect(output).toContain(`${d.port} has no slots and was removed from the cluster`);
    const left = await shares(b);
    expect([left[a.port], left[b.port], left[c.port]].toSorted()).toEqual([5461, 5461, 5462]);
    expect(left[d.port]).toBeUndefined();
    expect([a.port, b.port, c.port].map((port) => `replica of ${port}`)).toContain(String(left[e.port]));
    await operate(b.port, `drain ${e.address}`);
    expect(Object.keys(await shares(b))).toEqual([a.port, b.port, c.port].map(String).toSorted());
    expect(changes(data, await readContents([a.port, b.port, c.port]))).toEqual([]);
    expect(await load.stop()).toMatchObject({ errors: 0, lost: 0, stale: 0, wrong: 0 });
  },
  RUN_MS,
);

test(
  "masters that joined with CLUSTER MEET receive missing function libraries with their first slots",
  async () => {
    const servers = await startNodes(scope, { ours: 3 });
    const [a, b, c] = servers as [Server, Server, Server];
    const [first, second, third] = await Promise.all([a.connect(), b.connect(), c.connect()]);
    const library = (name: string, result: string): string =>
      `#!lua name=${name}\nredis.register_function('${name}', function() return '${result}' end)`;
    await first.ok("CLUSTER", "ADDSLOTSRANGE", 0, 16_383);
    for (const { port } of [b, c]) await first.ok("CLUSTER", "MEET", "127.0.0.1", port);
    await untilAgreed(servers.map(({ port }) => port));
    for (const name of ["f", "g"]) await first.text("FUNCTION", "LOAD", library(name, "shared"));
    await second.text("FUNCTION", "LOAD", library("g", "own"));

    await operate(b.port, `add-node ${b.port}`);
    expect([await second.ask("FCALL", "f", 0), await second.ask("FCALL", "g", 0)]).toEqual(["shared", "own"]);
    expect(await third.ask("FUNCTION", "LIST")).toEqual([]);
    await operate(a.port, "rebalance");
    expect(await third.ask("FCALL", "f", 0)).toBe("shared");
  },
  RUN_MS,
);

// Outside a soak, operations.test.ts covers the interruption with a fake cluster.
longTest(
  "an interrupted rebalance continues when it is run again",
  async () => {
    const { servers } = await startCluster(scope, { ours: 3 }, 0);
    const [a, b, c] = servers as [Server, Server, Server];
    const ports = servers.map(({ port }) => port);
    await fill(a.port, 100);
    const data = await readContents(ports);
    const weighted = ["rebalance", "--weight", `${b.port}=2`] as const;

    const child = begin(a, ...weighted);
    await child.waitForOutput("(yes/no) ");
    const client = await c.connect();
    a.child.kill("SIGSTOP"); // delays the first migration until `c` is paused
    child.writeInput("yes\n");
    await eventually(
      async () => /flags=N .*cmd=cluster\|syncslots/.test(String(await client.ask("CLIENT", "LIST"))),
      RUN_MS,
      "the second source has finished the permission check",
    );
    await client.must("PING"); // the reply to the check is sent before this request runs
    c.child.kill("SIGSTOP"); // the slots of `c` cannot migrate while `c` is paused
    a.child.kill("SIGCONT");
    await eventually(
      async () => (await shares(a))[a.port] === 4096,
      RUN_MS,
      "the first master's slots have migrated",
    );
    child.kill("SIGINT");
    const { code, output } = await child.exited;
    c.child.kill("SIGCONT");
    expect(code, output).toBe(130);
    expect(output).toMatch(/Moved so far: (0|1,365) of 2,730 slots/); // the command may not have seen the first migration finish

    await run(a, ...weighted);
    expect(await shares(a)).toEqual({ [a.port]: 4096, [b.port]: 8192, [c.port]: 4096 });
    expect(await run(b, ...weighted)).toContain("The cluster is already balanced.");
    expect(changes(data, await readContents(ports))).toEqual([]);
  },
  RUN_MS,
);

test(
  "a single node with a password and keys grows into a cluster",
  async () => {
    const password = "s3 cret";
    const shareSizes = repetitions([8192, 8192], [5461, 5461, 5462]);
    const secured = { masterauth: password };
    const start = (): Promise<Server> => startSlotmesh(scope, secured, { password });
    const [alone, ...others] = (await Promise.all(shareSizes.map(start))) as [Server, ...Server[]];
    const client = await alone.connect();
    await client.mustAll(Array.from({ length: 300 }, (_, i) => ["SET", `key:${i}`, i]));

    const refused = await begin(alone, "rebalance").exited;
    expect(refused).toMatchObject({ code: 1, output: expect.stringContaining("NOAUTH") });
    for (const { port } of others) {
      const added = begin(alone, "add-node", `localhost:${port}`, "--pass", password, "--yes");
      const { code, output } = await added.exited;
      expect(code, output).toBe(0);
    }
    const ports = [alone, ...others].map(({ port }) => port);
    const nodes = await untilAgreed(ports, undefined, password);
    expect(nodes.map(slotCount).toSorted()).toEqual(shareSizes);
    const counts = await Promise.all(
      [alone, ...others].map(async (server) => (await server.connect()).ask("DBSIZE")),
    );
    expect(counts.reduce((sum: number, count) => sum + Number(count), 0)).toBe(300);
  },
  RUN_MS,
);
