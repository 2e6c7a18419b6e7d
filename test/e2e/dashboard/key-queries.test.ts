// Runs the dashboard's key queries against two-master clusters of slotmesh, Redis and Valkey.
import { beforeAll, beforeEach, describe, expect, test } from "bun:test";
import { findBigKeys } from "../../../src/dashboard/keys/big-keys.ts";
import { describeClusterKey, describeStandaloneKey } from "../../../src/dashboard/keys/details.ts";
import { scanKeys } from "../../../src/dashboard/keys/scan.ts";
import { readSlowLog } from "../../../src/dashboard/keys/slow-log.ts";
import { fileScope, type Scope } from "../../support/cleanup.ts";
import { info, untilOk } from "../../support/cluster.ts";
import { hasPeer, PEERS, type PeerName, startPeer } from "../../support/peers.ts";
import { startRedis7, startSlotmesh } from "../../support/servers.ts";

const KINDS = [
  { kind: "slotmesh", start: startSlotmesh, isInstalled: true },
  { kind: "redis 7.0", start: startRedis7, isInstalled: true },
  ...PEERS.map((kind) => ({ kind, start: peerStarter(kind), isInstalled: hasPeer(kind) })),
];
const SECRET = "hunter2";
const HUGE = "x".repeat(2_000_000);
/** The slot of the hash tag `b`, on the first master. */
const SLOT = 3300;

function peerStarter(peer: PeerName): typeof startRedis7 {
  return (scope, flags) => startPeer(scope, peer, flags);
}

async function startMaster(scope: Scope, startServer: typeof startRedis7, name: string, start: number) {
  const server = await startServer(scope, { "cluster-enabled": "yes", "slowlog-log-slower-than": 0 });
  const client = await server.connect();
  const end = start + 8191;
  await client.ok("CLUSTER", "ADDSLOTSRANGE", start, end);
  await client.ok("CLUSTER", "SET-CONFIG-EPOCH", end);
  const id = await client.text("CLUSTER", "MYID");
  return {
    name,
    id,
    server,
    client,
    target: { host: "127.0.0.1", port: server.port },
    slots: [{ start, end }],
  };
}

async function allPages<Page extends { cursor?: string | undefined }>(
  read: (cursor?: string) => Promise<Page>,
) {
  const pages = [await read()];
  while (pages.at(-1)!.cursor !== undefined) pages.push(await read(pages.at(-1)!.cursor));
  return pages;
}

const numbered = (prefix: string, length: number) => Array.from({ length }, (_, i) => `${prefix}${i}`);

for (const { kind, start, isInstalled } of KINDS)
  describe.skipIf(!isInstalled)(kind, () => {
    const scope = fileScope();
    let a: Awaited<ReturnType<typeof startMaster>>;
    let b: typeof a;
    const preview = async (key: string) => (await describeClusterKey([a, b], key)).value!;
    const list = async (pattern: string, masters = [a, b]) =>
      (await allPages((cursor) => scanKeys(masters, pattern, cursor))).flatMap(({ items }) => items);

    async function asUser(...rules: string[]) {
      await a.client.ok("ACL", "SETUSER", "viewer", "reset", "on", ">pw", ...rules);
      return [{ ...a, target: { ...a.target, username: "viewer", password: "pw" } }];
    }

    beforeAll(async () => {
      [a, b] = await Promise.all([startMaster(scope, start, "a", 0), startMaster(scope, start, "b", 8192)]);
      await a.client.ok("CLUSTER", "MEET", "127.0.0.1", b.server.port);
      await untilOk([a.server.port, b.server.port]);
    });
    beforeEach(() => Promise.all([a, b].map(({ client }) => client.ok("FLUSHALL"))));

    test("hash tags and slots agree with the server", async () => {
      for (const [key, tag] of [["x{é}{b}", "é"], ["{}{b}"], ["{{b}}", "{b"], ["}{"], [""]] as const) {
        const { slot, hashTag, value, failures } = await describeClusterKey([a, b], key);
        expect(await a.client.ask("CLUSTER", "KEYSLOT", key)).toBe(slot!);
        expect([hashTag, value, failures]).toEqual([tag, undefined, []]);
      }
    });

    test.each([
      [["SET", "é\0"], "3 bytes", ["é\\x00"]],
      [["RPUSH", "v"], "1 element", ["0", "v"]],
      [["HSET", "é", ""], "1 field", ["é", ""]],
      [["SADD", "v"], "1 member", ["v"]],
      [["ZADD", "1.5", "v"], "1 member", ["v", "1.5"]],
      [["XADD", "1-1", "f", "v", "f", "w"], "1 message", ["1-1", "f: v, f: w"]],
    ])("previews the result of %j", async ([command, ...args], size, row) => {
      await a.client.mustAll([
        [command!, "b", ...args],
        ["EXPIRE", "b", 1000],
      ]);
      const amount = expect.any(Number);
      expect(await preview("b")).toMatchObject({
        size,
        rows: [row],
        notice: undefined,
        ttlMs: amount,
        memoryBytes: amount,
      });
    });

    test.each([["RPUSH #"], ["HSET # v"], ["SADD #"], ["ZADD 1 #"], ["XADD * f #"]])(
      "limits rows and cells after %s",
      async (line) => {
        const texts = numbered("x".repeat(600), 101);
        await a.client.mustAll(texts.map((text) => line.replace("#", text).split(" ").toSpliced(1, 0, "b")));
        const { rows, notice } = await preview("b");
        expect([rows.length, Math.max(...rows.flat().map(({ length }) => length))]).toEqual([100, 513]);
        expect(notice).toMatch(/^Showing .* 100 .* truncated/);
      },
    );

    test.each([["SET"], ["RPUSH"], ["HSET f"], ["SADD"], ["ZADD 1"], ["XADD * f"]])(
      "does not fetch a huge element after %s",
      async (line) => {
        await a.client.must(...line.split(" ").toSpliced(1, 0, "b"), HUGE);
        await a.client.ok("CONFIG", "RESETSTAT");
        expect(JSON.stringify(await preview("b"))).toMatch(/too large to show|first 4,096 bytes/);
        expect(Number((await info(a.server.port, "stats"))["total_net_output_bytes"])).toBeLessThan(10_000);
      },
    );

    if (kind === "slotmesh")
      test("previews the elements of a vector set, unless they are huge", async () => {
        const add = (element: string, ...rest: string[]) => ["VADD", "b", "VALUES", 1, 1, element, ...rest];
        await a.client.mustAll([add("é", "SETATTR", "{}"), add("e")]);
        const rows = [
          ["e", ""],
          ["é", "{}"],
        ];
        expect(await preview("b")).toMatchObject({ size: "2 elements", rows, notice: undefined });
        await a.client.mustAll(numbered("x", 99).map((element) => add(element)));
        expect((await preview("b")).notice).toBe("Showing the first 100 elements.");
        await a.client.mustAll([["DEL", "b"], add("e", "SETATTR", HUGE)]);
        expect((await preview("b")).notice).toBe("The elements are too large to show.");
      });

    test("lists and looks up empty, binary and long keys", async () => {
      const long = `{b}${"k".repeat(100_000)}`;
      for (const key of ["", Buffer.from("{b}\xff\r\n", "latin1"), long]) await a.client.ok("SET", key, "v");
      expect(await list("")).toHaveLength(3);
      expect(await list("*\\xff*")).toEqual([{ key: "{b}\\xff\\x0d\\x0a", node: "a", type: "string" }]);
      expect(await list("{b}k*")).toMatchObject([{ key: long.slice(0, 4096), isTruncated: true }]);
      for (const key of ["", "{b}\\xff\\x0d\\x0a", long]) expect((await preview(key)).rows).toEqual([["v"]]);
      expect(await describeStandaloneKey([a], "")).toMatchObject({ owner: "a", value: { rows: [["v"]] } });
    });

    test("pages and batches cover all keys", async () => {
      const keys = numbered("key:", 4000);
      // Each master accepts its own keys, and redirects the others.
      for (const { client } of [a, b])
        void (await client.pipeline([...keys.map((key) => ["SET", key, "v"]), ["SET", "key:7", HUGE]]));
      const pages = await allPages((cursor) => scanKeys([a, b], "*", cursor));
      expect(new Set(pages.flatMap(({ items }) => items.map(({ key }) => key)))).toEqual(new Set(keys));
      expect(Math.max(...pages.map(({ items }) => items.length))).toBeLessThan(150);
      const batches = await allPages((cursor) => findBigKeys([a, b], cursor));
      expect(batches[0]!.items).toHaveLength(20);
      expect(batches[0]!.scanned).toBeLessThan(4000);
      expect(batches.reduce((sum, { scanned }) => sum + scanned, 0)).toBe(4000);
      expect(batches.map(({ items }) => items[0]?.key)).toContain("key:7");
    });

    test("follows MOVED and ASK", async () => {
      await a.client.must("HSET", "b", "f", "v");
      const expected = { owner: "a", value: { rows: [["f", "v"]] }, failures: [] };
      expect(await describeClusterKey([{ ...b, slots: a.slots }, a], "b")).toMatchObject(expected);
      await b.client.ok("CLUSTER", "SETSLOT", SLOT, "IMPORTING", a.id);
      await a.client.ok("CLUSTER", "SETSLOT", SLOT, "MIGRATING", b.id);
      await a.client.ok("MIGRATE", "127.0.0.1", b.server.port, "b", 0, 30_000);
      expect(await describeClusterKey([a, b], "b")).toMatchObject(expected);
      expect(await list("*")).toEqual([{ key: "b", node: "b", type: "hash" }]);
      for (const { client } of [a, b]) await client.ok("CLUSTER", "SETSLOT", SLOT, "STABLE");
    });

    test("returns what an ACL user may read", async () => {
      await a.client.ok("MSET", "b", "v", "{b}hidden", "v");
      const limited = await asUser("~b", "+scan", "+type");
      const denied = expect.stringContaining("NOPERM");
      expect((await describeClusterKey(limited, "b")).value).toMatchObject({
        type: "string",
        notice: denied,
      });
      expect(await list("*hidden", limited)).toMatchObject([{ type: "unknown" }]);
      for (const query of [findBigKeys, readSlowLog])
        expect((await query(limited)).failures).toEqual([{ node: "a", reason: denied }]);
      expect(await findBigKeys(await asUser("~b", "+@read"))).toMatchObject({
        items: [{ key: "b" }],
        failures: [],
      });
    });

    test("the slow log is bounded and escaped", async () => {
      await a.client.ok("CLIENT", "SETNAME", "app");
      await a.client.mustAll(
        Array.from({ length: 200 }, (_, i) => ["RPUSH", "b", i, ...numbered("\n".repeat(99), 20)]),
      );
      const { items } = await readSlowLog([a, b]);
      expect(items).toHaveLength(128);
      expect(items.find(({ node }) => node === "a")).toMatchObject({
        command: expect.stringMatching(/^RPUSH b 199 \\x0a.*…$/),
        clientName: "app",
      });
    });

    test.each([
      "AUTH #",
      "auth user # extra",
      "HELLO 2 AUTH user #",
      "HELLO 9 AUTH user #",
      "HELLO 2 AUTH #",
      "CONFIG SET requirepass # maxmemory invalid",
      "CONFIG SET masterauth #",
      "CONFIG SET unknown 1 masterauth #",
      "CONFIG SET masterauth # extra",
      "CONFIG SET primaryauth #",
      "CONFIG SET cluster-bus-secret # maxmemory invalid",
      "CONFIG SET tls-key-file-pass #",
      "ACL SETUSER user >#",
      "ACL DRYRUN default AUTH #",
      "MIGRATE 127.0.0.1 PORT b 0 1000 AUTH #",
      "MIGRATE 127.0.0.1 PORT b 0 1000 AUTH2 user #",
      "MIGRATE 127.0.0.1 PORT b 0 1000 TYPO AUTH #",
      "COMMAND GETKEYS MIGRATE 127.0.0.1 PORT b 0 1000 AUTH #",
    ])("the slow log hides the password in %s", async (line) => {
      await a.client.ok("SLOWLOG", "RESET");
      void (await a.client.ask(
        ...line.replace("#", SECRET).replace("PORT", String(b.server.port)).split(" "),
      )); // a failed request is logged too
      const { items } = await readSlowLog([a]);
      expect(items[0]!.command).toEndWith("(redacted)");
      expect(JSON.stringify(items)).not.toContain(SECRET);
    });

    test("a down master is reported, and the other master still replies", async () => {
      await a.client.ok("SET", "b", "v");
      await b.server.stop("SIGKILL");
      const failures = [{ node: "b", reason: expect.any(String) }];
      expect(await describeClusterKey([a, b], "{foo}x")).toEqual({
        hashTag: "foo",
        slot: 12182,
        owner: "b",
        failures,
      });
      for (const result of [
        await scanKeys([a, b], "*"),
        await findBigKeys([a, b]),
        await readSlowLog([a, b]),
      ])
        expect([result.items[0]?.node, result.failures]).toEqual(["a", failures]);
    });
  });
