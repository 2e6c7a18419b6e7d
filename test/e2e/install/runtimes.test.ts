// Runs the server under Bun, Deno and Node.js. Servers under the three runtimes must form one cluster, and
// must reply as redis-server does.
import { beforeAll, describe, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import {
  createWithCli,
  info,
  nodesOf,
  untilAgreed,
  untilOk,
  untilReplicating,
} from "../../support/cluster.ts";
import { eventually } from "../../support/eventually.ts";
import { manyClusters } from "../../support/embed/many-clusters.ts";
import { freePorts } from "../../support/ports.ts";
import { run } from "../../support/process.ts";
import { repetitions, variants } from "../../support/repetitions.ts";
import { type Runtime, RUNTIMES } from "../../support/install/runtimes.ts";
import { redisCli, ROOT, type Server, startSlotmesh } from "../../support/servers.ts";

const scope = fileScope();

describe("one cluster under three runtimes", () => {
  const config = ["cluster-enabled yes", "cluster-node-timeout 60000"];
  const KEYS = 100;
  let servers: Server[];

  /** The runtime of each node: three masters, then three replicas. */
  const runtimes: readonly Runtime[] = [...RUNTIMES, ...RUNTIMES];

  const keyCount = (port: number): Promise<string> => redisCli(["-p", port, "DBSIZE"]);

  async function keysLost(through: Server): Promise<number> {
    const commands = Array.from({ length: KEYS }, (_, i) => `get key:${i}\n`).join("");
    const output = await redisCli(["-c", "-p", through.port], { stdin: commands });
    return KEYS - (output.match(/^value$/gm)?.length ?? 0);
  }

  beforeAll(async () => {
    const ports = await freePorts(runtimes.length);
    servers = await Promise.all(
      runtimes.map((runtime, i) => startSlotmesh(scope, {}, { port: ports[i]!, config, runtime })),
    );
    await createWithCli(servers, 1);
    const nodes = await untilAgreed(ports);
    await untilOk(ports);
    await untilReplicating(nodes.filter(({ flags }) => flags.includes("slave")).map(({ port }) => port));
    const commands = Array.from({ length: KEYS }, (_, i) => `set key:${i} value\n`).join("");
    await redisCli(["-c", "-p", ports[0]!], { stdin: commands });
  });

  test("each node reports its runtime in INFO", async () => {
    const reported = await Promise.all(
      servers.map(async ({ port }) => (await info(port, "server"))["runtime"]),
    );
    expect(reported.map((runtime) => runtime?.split(" ")[0]?.toLowerCase())).toEqual([...runtimes]);
  });

  test.each([...RUNTIMES])("under %s, a JSON path loads the regular expression library", async (runtime) => {
    // Each key is in a slot of the master under that runtime.
    const key = { bun: "b", deno: "c", node: "a" }[runtime];
    const { port } = servers[RUNTIMES.indexOf(runtime)]!;
    await redisCli(["-c", "-p", port, "JSON.SET", key, "$", '["a1","b"]']);
    expect((await redisCli(["-c", "-p", port, "JSON.GET", key, '$[?(@=~"[0-9]")]'])).trim()).toBe('["a1"]');
  });

  test("each master loads a stemmer", async () => {
    const { port } = servers[0]!;
    for (const key of ["a", "b", "c"]) await redisCli(["-c", "-p", port, "HSET", `{${key}}`, "t", "Kindern"]);
    await eventually(async () => {
      await redisCli(["-p", port, ..."FT.CREATE de LANGUAGE german SCHEMA t TEXT".split(" ")]);
      expect((await redisCli(["-p", port, "FT.SEARCH", "de", "kinder", "LIMIT", 0, 0])).trim()).toBe("3");
      return true;
    });
  });

  test.each(variants(RUNTIMES, 2))(
    "a master under %s is killed, its replica is promoted, and it rejoins as a replica",
    async (runtime) => {
      const master = servers[RUNTIMES.indexOf(runtime)]!;
      const others = servers.filter((server) => server !== master && server.child.isRunning);
      const [witness] = others;
      const nodes = await nodesOf(master.port);
      const { id } = nodes.find((node) => node.port === master.port)!;
      const replica = nodes.find((node) => node.master === id)!;
      await eventually(async () => (await keyCount(replica.port)) === (await keyCount(master.port)));
      await master.child.stop("SIGKILL");
      // The masters under the other runtimes vote.
      expect(await redisCli(["-p", replica.port, "CLUSTER", "FAILOVER", "FORCE"])).toBe("OK\n");
      await untilOk(others.map(({ port }) => port));
      await eventually(async () => (await keysLost(witness!)) === 0, "every key is readable");
      const { port, dir } = master;
      const again = await startSlotmesh(scope, {}, { port, dir, config, runtime });
      servers[RUNTIMES.indexOf(runtime)] = again;
      const isReplica = async (): Promise<boolean> =>
        (await nodesOf(witness!.port)).some((node) => node.port === port && node.flags.join() === "slave");
      await eventually(isReplica, "the old master is a replica");
      await untilReplicating([port]);
      expect(await keysLost(again)).toBe(0);
    },
  );
});

test.each(variants(RUNTIMES, 0))(
  "under %s, starting and stopping clusters in one process leaks no file descriptors",
  async (runtime) => {
    const samples = await manyClusters(runtime, 6);
    // A leak would cost at least one file per cluster. Allow less than that, because the runtime occasionally
    // opens files of its own.
    expect(samples.at(-1)!.files - samples[0]!.files).toBeLessThan(samples.length - 1);
  },
);

/** A sample of the conformance tests. The soak `large` runs all of them. */
const CONFORMANCE_FILES = variants(
  ["connections/connection", "connections/malformed", "transactions/transactions"],
  0,
);

test.each(variants(["deno", "node"] as const, 1))(
  "under %s, a server replies as redis-server does",
  async (runtime) => {
    const files = CONFORMANCE_FILES.map((name) => `./test/conformance/${name}.test.ts`);
    const ended = await run(
      [process.execPath, "test", "--timeout", "30000", ...files],
      { cwd: ROOT, env: { SLOTMESH_TEST_RUNTIME: runtime, SLOTMESH_STEPS: repetitions("200", "1000") } },
      120_000,
    );
    expect([ended.code, ended.code === 0 ? "" : ended.output.slice(-5000)]).toEqual([0, ""]);
  },
  130_000,
);
