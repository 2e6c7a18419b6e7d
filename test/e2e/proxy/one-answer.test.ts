// Tests that a request has the same answer through the proxy, the HTTP API, `command()` and the dashboard's console.
import { beforeAll, beforeEach, describe, expect, test } from "bun:test";
import { type EmbeddedCluster, startCluster } from "../../../src/embed/index.ts";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { DashboardClient } from "../../support/dashboard-client.ts";
import { loopback, startRest } from "../../support/rest-client.ts";

type Word = string | number;
/** Resolves with the reply's values in order, as text. An error is one value that starts with `-`. */
type Ask = (name: string, ...args: Word[]) => Promise<string[]>;

const SLOT_OF_A = 15_495;
const KEYS = ["b", "c", "{a}1", "{a}2"];
const COUNT_AND_FAIL = "redis.call('INCR', KEYS[1]) return redis.error_reply(ARGV[1])";
const COUNT_AND_RAISE = "redis.call('INCR', KEYS[1]) error({err = ARGV[1]})";

const scope = fileScope();
let cluster: EmbeddedCluster;

const valuesOf = (reply: unknown): string[] =>
  [reply].flat(Infinity).map((value) => String(value ?? "(nil)"));
const errorOf = ({ message }: Error): string[] => [`-${message.replace(/^400:? /, "")}`];

const INTERFACES: Record<string, () => Promise<Ask>> = {
  "the proxy": async () => {
    const client = await Client.open((await cluster.proxy()).port);
    scope.defer(() => client.close());
    return (...request) => client.ask(...request).then(valuesOf);
  },
  "the HTTP API": async () => {
    const rest = await startRest(scope, loopback(cluster.ports[0]!));
    return (...request) => rest.must(...request).then(valuesOf, errorOf);
  },
  "command()":
    async () =>
    (...request) =>
      cluster.command(...request).then(valuesOf, errorOf),
  "the console": async () => {
    const page = await DashboardClient.open(scope, await cluster.dashboard());
    await page.untilOk(3);
    const confirmedIds = page.snapshot.nodes.map(({ id }) => id);
    return async (...request) => {
      const line = request.map((word) => JSON.stringify(String(word))).join(" ");
      const result = await page.call("command", { line, confirmedIds });
      if (result.kind !== "replies") throw new Error(result.question);
      const lines = result.replies.flatMap(({ text }) => text.split("\n"));
      return lines
        .map((text) => text.replace(/^( *\d+\) )*(\(integer\) )?"?|"$/g, "").replace("(error) ", "-"))
        .filter((text) => text !== "(empty array)");
    };
  },
};

beforeAll(async () => {
  cluster = await startCluster({ masters: 3, replicas: 0, config: { "cluster-node-timeout": 120_000 } });
  scope.defer(() => cluster.stop());
});

/** Leaves `{a}1` on the slot's owner, and moves `{a}2` to another master. */
async function openSlot(): Promise<void> {
  const [source, target] = [cluster.ownerOf("a"), cluster.ownerOf("b")];
  await target.command("CLUSTER", "SETSLOT", SLOT_OF_A, "IMPORTING", source.id);
  await source.command("CLUSTER", "SETSLOT", SLOT_OF_A, "MIGRATING", target.id);
  await source.command("MIGRATE", target.host, target.port, "{a}2", 0, 60_000);
}

describe.each(Object.keys(INTERFACES))("through %s", (name) => {
  let ask: Ask;
  beforeAll(async () => void (ask = await INTERFACES[name]!()));
  beforeEach(async () => {
    await cluster.reset();
    expect(await ask("MSET", ...KEYS.flatMap((key) => [key, `value of ${key}`]))).toEqual(["OK"]);
  });

  describe.each([
    ["a stable cluster", async (): Promise<void> => {}],
    ["a cluster with an open slot", openSlot],
  ])("%s", (_, prepare) => {
    beforeEach(prepare);

    test("answers for the keys of all shards", async () => {
      expect(await ask("GET", "{a}1")).toEqual(["value of {a}1"]);
      expect(await ask("MGET", "{a}2", "x", "b")).toEqual(["value of {a}2", "(nil)", "value of b"]);
      expect(await ask("EXISTS", "c", "x", "{a}2", "b")).toEqual(["3"]);
      expect(await ask("DBSIZE")).toEqual(["4"]);
      expect((await ask("KEYS", "*")).toSorted()).toEqual(KEYS);
      expect(KEYS).toContain((await ask("RANDOMKEY")).join());
      const scanned = new Set<string>();
      let cursor = "0";
      do {
        const [next, ...keys] = await ask("SCAN", cursor);
        for (const key of keys) scanned.add(key);
        cursor = next!;
      } while (/^[1-9]\d*$/.test(cursor));
      expect([cursor, ...[...scanned].toSorted()]).toEqual(["0", ...KEYS]);
      expect(await ask("DEL", "b", "x", "{a}1")).toEqual(["2"]);
      expect(await ask("FLUSHALL")).toEqual(["OK"]);
      for (const node of cluster.nodes) expect(await node.command("DBSIZE")).toBe(0);
    });

    test("refuses what one shard cannot answer", async () => {
      expect(await ask("SUNION", "b", "c")).toEqual([
        expect.stringMatching(/^-CROSSSLOT .* give them the same/),
      ]);
      expect(await ask("EVAL", "return redis.call('DBSIZE')", 0)).toEqual([
        expect.stringMatching(/^-ERR a script runs on one shard/),
      ]);
    });
  });

  test("keeps a request for one slot atomic while two masters have its keys", async () => {
    await openSlot();
    expect(await ask("MSET", "{a}1", "new", "{a}2", "new")).toEqual([expect.stringMatching(/^-TRYAGAIN /)]);
    for (const key of ["{a}1", "{a}2"]) expect(await ask("GET", key)).toEqual([`value of ${key}`]);
  });

  test("counts the subscribers of every node", async () => {
    for (const { port } of cluster.nodes) {
      const subscriber = await Client.open(port);
      scope.defer(() => subscriber.close());
      await subscriber.must("SUBSCRIBE", "news");
    }
    expect(await ask("PUBSUB", "NUMSUB", "news")).toEqual(["news", "3"]);
  });

  test("runs a script once, although its error asks for a retry", async () => {
    const errors = [
      "TRYAGAIN Multiple keys request during rehashing of slot",
      "CLUSTERDOWN own",
      ...cluster.nodes.flatMap(({ host, port }) =>
        ["MOVED", "ASK"].map((kind) => `${kind} ${SLOT_OF_A} ${host}:${port}`),
      ),
    ];
    for (const error of errors) {
      // The HTTP API replaces every redirect, because its clients cannot follow one.
      const isHidden = name === "the HTTP API" && /^(MOVED|ASK) /.test(error);
      const shown = isHidden ? "-TRYAGAIN the key has moved to another node of the cluster" : `-${error}`;
      expect(await ask("EVAL", COUNT_AND_FAIL, 1, "a", error)).toEqual([shown]);
      expect(await ask("EVAL", "return redis.error_reply(ARGV[1])", 0, error)).toEqual([shown]);
      expect((await ask("EVAL", COUNT_AND_RAISE, 1, "a", error)).join()).toStartWith(shown);
    }
    expect(await ask("GET", "a")).toEqual([String(2 * errors.length)]);
  });
});
