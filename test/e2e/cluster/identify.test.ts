// The kind of each real server, in each state and for users who may run only some of the probes.
import { afterEach, describe, expect, test } from "bun:test";
import { CommandLink, withLink } from "../../../src/client/command-link.ts";
import { identify } from "../../../src/client/identify.ts";
import type { Target } from "../../../src/client/resp-client.ts";
import { surveyDeployment } from "../../../src/copy/deployment.ts";
import { discover } from "../../../src/dashboard/polling/discovery.ts";
import type { ConnectableNode } from "../../../src/dashboard/polling/monitor.ts";
import { ReportCache } from "../../../src/dashboard/polling/report-cache.ts";
import { detectCluster } from "../../../src/http/rest/discovery.ts";
import { Scope } from "../../support/cleanup.ts";
import { hasPeer, startPeer } from "../../support/peers.ts";
import { startProxy } from "../../support/proxy/proxy.ts";
import { startSentinel } from "../../support/replication/sentinels.ts";
import {
  type Flags,
  ownAllSlots,
  type Server,
  type StartOptions,
  startRedis7,
  startSlotmesh,
} from "../../support/servers.ts";

const scope = new Scope();
afterEach(() => scope.close());

const CLUSTER = { "cluster-enabled": "yes" };
const STANDALONE = { "cluster-enabled": "no" };
/** The rules of each user. */
const USERS = {
  all: "+@all",
  noInfo: "+@all -info",
  infoAndNodes: "+info +cluster|nodes",
  nodes: "+cluster|nodes",
  nothing: "-@all",
};
type Start = (flags: Flags, options?: StartOptions) => Promise<Server>;
type Answers = Record<keyof typeof USERS, string>;

const at = ({ port }: { readonly port: number }) => ({ host: "127.0.0.1", port });
const forAll = (answer: string): Answers =>
  Object.fromEntries(Object.keys(USERS).map((user) => [user, answer])) as Answers;

async function answerOf(target: Parameters<typeof CommandLink.open>[0]): Promise<string> {
  const { kind, isClusterMode, lacksSlots } = await withLink(CommandLink.open(target, 30_000), identify);
  if (kind === "single" && isClusterMode) return "solo";
  return lacksSlots ? `empty ${kind}` : kind;
}

async function answersOf(server: Server): Promise<Answers> {
  const client = await server.connect();
  const answers = Object.entries(USERS).map(async ([username, rules]) => {
    await client.ok("ACL", "SETUSER", username, "reset", "on", ">secret", ...rules.split(" "));
    return [username, await answerOf({ ...at(server), username, password: "secret" })];
  });
  return Object.fromEntries(await Promise.all(answers));
}

const productOf = async (server: Server): Promise<unknown> =>
  (await withLink(CommandLink.open(at(server), 30_000), identify)).product;

const SERVERS: readonly (readonly [string, string, boolean, Start])[] = [
  [
    "slotmesh",
    "slotmesh",
    true,
    (flags, options) => startSlotmesh(scope, { "cluster-solo": "no", ...flags }, options),
  ],
  [
    "Redis 7.0",
    "Redis",
    Bun.which("redis-server") !== null,
    (flags, options) => startRedis7(scope, flags, options),
  ],
  ["Redis 8.8", "Redis", hasPeer("redis"), (flags, options) => startPeer(scope, "redis", flags, options)],
  ["Valkey 9.1", "Valkey", hasPeer("valkey"), (flags, options) => startPeer(scope, "valkey", flags, options)],
];

for (const [name, product, isInstalled, start] of SERVERS)
  describe.skipIf(!isInstalled)(name, () => {
    test("a standalone master and its replica are single servers", async () => {
      const master = await start(STANDALONE);
      const replica = await start({ ...STANDALONE, replicaof: `127.0.0.1 ${master.port}` });
      expect([await answersOf(master), await answersOf(replica)]).toEqual([
        forAll("single"),
        forAll("single"),
      ]);
      expect(await productOf(master)).toBe(product);
    });

    test("a node in cluster mode is a cluster node while it is empty, has all slots, or is down", async () => {
      const node = await start(CLUSTER);
      // Without CLUSTER INFO, only the product name distinguishes an empty node from a solo node.
      expect(await answersOf(node)).toEqual({
        ...forAll("empty cluster"),
        infoAndNodes: product === "slotmesh" ? "solo" : "empty cluster",
        nodes: "solo",
        nothing: "cluster",
      });
      expect((await discover(at(node))).kind).toBe("cluster");
      expect(await detectCluster({ addresses: [at(node)] })).toBe(false);
      if (product === "slotmesh") expect((await surveyDeployment(at(node))).isCluster).toBe(false);

      await ownAllSlots(node);
      expect(await answersOf(node)).toEqual(forAll("cluster"));
      expect(await detectCluster({ addresses: [at(node)] })).toBe(true);
      expect((await surveyDeployment(at(node))).isCluster).toBe(true);

      await (await node.connect()).ok("CLUSTER", "DELSLOTS", 0);
      expect(await answersOf(node)).toEqual(forAll("cluster"));
    });

    test("CLUSTER NODES decides if the server has neither INFO nor HELLO", async () => {
      const renamed = { config: ["rename-command HELLO hidden"] };
      const answers = [await answersOf(await start(STANDALONE, renamed))];
      answers.push(await answersOf(await start(CLUSTER, renamed)));
      expect(answers.map(({ noInfo }) => noInfo)).toEqual(["single", "empty cluster"]);
    });

    test("the HTTP API accepts a standalone server that reveals its mode only to CLUSTER SLOTS", async () => {
      const server = await start(STANDALONE, { config: ["rename-command HELLO hidden"] });
      await (await server.connect()).ok("ACL", "SETUSER", "slots", "on", ">secret", "+cluster|slots");
      const login = { username: "slots", password: "secret" };
      expect(await detectCluster({ addresses: [at(server)], ...login })).toBe(false);
    });
  });

test("a solo node is a single server, with and without keys", async () => {
  const node = await startSlotmesh(scope);
  // A user who may run no CLUSTER command cannot exclude a cluster.
  const expected = { ...forAll("solo"), nothing: "cluster" };
  expect(await answersOf(node)).toEqual(expected);
  await (await node.connect()).ok("SET", "key", "value");
  expect(await answersOf(node)).toEqual(expected);
  expect((await discover(at(node))).kind).toBe("standalone");
  expect(await detectCluster({ addresses: [at(node)] })).toBe(false);
  expect((await surveyDeployment(at(node))).isCluster).toBe(false);
});

test("the dashboard's report covers a solo node that denies CLUSTER NODES, but not a proxy", async () => {
  const reportOn = (target: Target): Promise<unknown> => {
    const node = { slots: [], reading: { kind: "reachable" }, target } as unknown as ConnectableNode;
    return new ReportCache({ kind: "standalone", nodes: async () => [node] }).read();
  };
  const node = await startSlotmesh(scope);
  await (await node.connect()).ok("ACL", "SETUSER", "info", "on", ">secret", "+info");
  expect(await reportOn({ ...at(node), username: "info", password: "secret" })).toHaveProperty("findings");
  const proxy = await startProxy(scope, { servers: [`${node.address}:1`] });
  await expect(reportOn(at(proxy))).rejects.toThrow("is a proxy");
});

test("a sentinel and a proxy are recognized", async () => {
  const { address } = await startSlotmesh(scope);
  const sentinel = await startSentinel(scope, "slotmesh", [
    `sentinel monitor m ${address.replace(":", " ")} 1`,
  ]);
  await (await sentinel.connect()).ok("ACL", "SETUSER", "nothing", "on", ">secret");
  for (const login of [{}, { username: "nothing", password: "secret" }])
    expect(await answerOf({ ...at(sentinel), ...login })).toBe("sentinel");
  await expect(surveyDeployment(at(sentinel))).rejects.toThrow(`its master (${address})`);
  expect(await answerOf(at(await startProxy(scope, { servers: [`${address}:1`] })))).toBe("proxy");
});
