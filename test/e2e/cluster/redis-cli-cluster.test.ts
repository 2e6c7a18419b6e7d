// Runs every `redis-cli --cluster` subcommand against a Redis cluster and a slotmesh cluster side by side
// (the "twins"). The output must be identical, and both clusters must end in the same state with all their
// keys.
//
// In the command lines, `@a` stands for the address of node a, and `#a` for its node ID.
import { copyFileSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import type { Answer } from "../../support/clusters/cluster-cli.ts";
import { fill, type ClusterContents } from "../../support/clusters/cluster-data.ts";
import { PROMPT_REPLICATION, untilOk } from "../../support/cluster.ts";
import { longTest } from "../../support/repetitions.ts";
import { startRedis } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";
import { type Twin, Twins } from "../../support/clusters/twins.ts";

const CONFIG = [
  "cluster-enabled yes",
  // Node b gets two replicas. With a lower barrier, one of them may migrate to another master after 5 s,
  // depending on the random node IDs.
  "cluster-migration-barrier 2",
  ...PROMPT_REPLICATION,
];
const MASTERS = ["a", "b", "c"];
const ALL = [...MASTERS, "d", "e"];
const KEYS_PER_ENCODING = 12;
const UNKNOWN_ID = "0123456789012345678901234567890123456789";

const SLOT_COUNT_PROMPT = "How many slots do you want to move (from 1 to 16384)? ";
const RECEIVER_PROMPT = "What is the receiving node ID? ";
const FIRST = "Source node #1: ";
const SECOND = "Source node #2: ";
const THIRD = "Source node #3: ";
const PROCEED = "Do you want to proceed with the proposed reshard plan (yes/no)? ";

describe("a cluster of three masters and two spare nodes", () => {
  const scope = fileScope();
  const twins = new Twins(scope);
  /** The expected contents of the two clusters. */
  let written: readonly [ClusterContents, ClusterContents];

  const expectDataIntact = async (): Promise<void> => {
    expect(await twins.changes(written, MASTERS)).toEqual([]);
  };
  const runInteractive = (line: string, ...answers: Answer[]): Promise<string> =>
    twins.same(line, { answers });

  beforeAll(async () => {
    await twins.both(async (twin) => {
      await Promise.all(ALL.map((name) => twin.start(name, {}, { config: CONFIG })));
      await twin.fetchIds(ALL);
    });
    expect(await twins.same("create @a @b @c --cluster-yes")).toContain("[OK] All 16384 slots covered.");
    await twins.table(MASTERS);
    written = await twins.both(async (twin) => {
      await untilOk(twin.ports(MASTERS));
      await fill(twin.server("a").port, KEYS_PER_ENCODING);
      return twin.readContents(MASTERS);
    });
  });

  test("check, info and fix find no problems", async () => {
    expect(await twins.same("check @b")).toMatch(/\[OK\] 156 keys in 3 masters\.[^]*\(0\)/);
    expect(await twins.same("info @c")).toContain("0.01 keys per slot on average.");
    expect(await twins.same("fix @a")).toContain("[OK] All 16384 slots covered.");
    expect(await twins.same("check 127.0.0.1:1")).toContain("(1)");
  });

  // With this option, redis-cli sends one request per slot and node.
  longTest("check and fix find no slot with several owners", async () => {
    expect(await twins.same("check @a --cluster-search-multiple-owners")).toContain(
      ">>> Check for multiple slot owners...",
    );
    expect(await twins.same("fix @a --cluster-search-multiple-owners")).toContain("(0)");
  });

  test("rebalance changes nothing within its threshold, and weights that sum to 16384 act as slot counts", async () => {
    expect(await twins.same("rebalance @a")).toContain("within the 2.00% threshold");
    expect(await twins.same("rebalance @a --cluster-weight nosuch=1")).toContain(
      "*** No such master node nosuch\n(1)",
    );
    const weights = "--cluster-weight #a=5491 #b=5448 #c=5445";
    expect(await twins.same(`rebalance @b ${weights}`)).toContain("within the 2.00% threshold");
    const plan = await twins.same(`rebalance @b ${weights} --cluster-threshold 0.2 --cluster-simulate`);
    expect(plan).toContain("Moving 16 slots from c to a");
    expect(plan).toContain("#".repeat(16));
    await twins.same(`rebalance @b ${weights} --cluster-threshold 0.2 --cluster-pipeline 2`);
    expect(await twins.table(MASTERS)).toEqual([
      "a master - 4 0-5474 10923-10938",
      "b master - 2 5475-10922",
      "c master - 3 10939-16383",
    ]);
    await expectDataIntact();
  });

  test("add-node rejects a non-empty node and an unknown master, and adds a replica and a master", async () => {
    expect(await twins.same("add-node @b @a")).toContain("[ERR] Node b is not empty.");
    expect(await twins.same(`add-node @d @a --cluster-slave --cluster-master-id ${UNKNOWN_ID}`)).toContain(
      "[ERR]",
    );
    expect(await twins.same("add-node 127.0.0.1:1 @a")).toContain(
      "[ERR] Sorry, can't connect to node 127.0.0.1:1",
    );
    expect(await twins.same("add-node @d 127.0.0.1:1")).toContain("Connection refused");
    const added = await twins.same("add-node @d @a --cluster-slave --cluster-master-id #b");
    expect(added).toContain(">>> Configure node as replica of b.");
    await twins.table([...MASTERS, "d"]);
    await twins.both(async (twin) => {
      const client = await twin.server("a").connect();
      await client.text(
        "FUNCTION",
        "LOAD",
        "#!lua name=l\nredis.register_function('f', function() return 1 end)",
      );
    });
    expect(await twins.same("add-node @e @a")).toContain("[OK] New node added correctly.");
    const called = await twins.both(async (twin) => (await twin.server("e").connect()).ask("FCALL", "f", 0));
    expect(called).toEqual([1, 1]);
    expect((await twins.table(ALL)).slice(-2)).toEqual(["d slave b 2", "e master - 0"]);
    await twins.both((twin) => untilOk(twin.ports(ALL)));
  });

  test("rebalance fills an empty master only with --cluster-use-empty-masters", async () => {
    const flags = "--cluster-weight #a=5470 #b=5431 #c=5463 #e=20 --cluster-threshold 0.01";
    expect(
      await twins.same(`rebalance @a ${flags} --cluster-use-empty-masters --cluster-simulate`),
    ).toContain("Moving 20 slots from a to e");
    expect(await twins.same("rebalance @a")).toContain("within the 2.00% threshold");
    await twins.same(`rebalance @a ${flags} --cluster-use-empty-masters`);
    expect((await twins.table(ALL)).at(-1)).toBe("e master - 5 0-19");
    await expectDataIntact();
  });

  test("call reaches all nodes, only masters, or only replicas", async () => {
    expect(await twins.same("call @d dbsize")).toMatch(/\ne: \d+\n/);
    expect(await twins.same("call @d ping --cluster-only-masters")).toContain(
      "a: PONG\nb: PONG\nc: PONG\ne: PONG\n",
    );
    expect(await twins.same("call @a config get cluster-node-timeout --cluster-only-replicas")).toContain(
      "d: ",
    );
    expect(await twins.same("call @a get foo")).toContain("MOVED 12182 c");
  });

  test("reshard with flags moves slots from given masters or from all, in any batch size", async () => {
    const flags = "--cluster-slots 20 --cluster-yes";
    await twins.same(`reshard @d --cluster-from #a --cluster-to #e ${flags}`);
    await twins.agreed(ALL);
    await twins.same(
      `reshard @a --cluster-from #b,#c --cluster-to #e ${flags} --cluster-pipeline 1 --cluster-timeout 50000`,
    );
    await twins.agreed(ALL);
    await twins.same(
      `reshard @e --cluster-from all --cluster-to #e ${flags} --cluster-pipeline 100 --cluster-replace`,
    );
    await twins.table(ALL);
    await expectDataIntact();
  });

  longTest("reshard with flags rejects invalid sources and targets", async () => {
    const refused = async (flags: string): Promise<string> => {
      const output = await twins.same(`reshard @b ${flags} --cluster-yes`);
      expect(output).toEndWith("\n(1)");
      return output;
    };
    const few = "--cluster-slots 2";
    expect(await refused(`--cluster-from #a --cluster-to #a ${few}`)).toContain(
      "to use the target node as source node",
    );
    expect(await refused(`--cluster-from #a --cluster-to #d ${few}`)).toContain(
      "(<d>) is not known or not a master",
    );
    expect(await refused(`--cluster-from ${UNKNOWN_ID} --cluster-to #a ${few}`)).toContain(
      `(${UNKNOWN_ID}) is not known`,
    );
    expect(await refused(`--cluster-from #a --cluster-to ${UNKNOWN_ID} ${few}`)).toContain(
      `(${UNKNOWN_ID}) is not known`,
    );
    await expectDataIntact();
  });

  longTest("interactive reshard validates each answer and can be aborted", async () => {
    expect(
      await runInteractive(
        "reshard @a",
        [SLOT_COUNT_PROMPT, "0"],
        [SLOT_COUNT_PROMPT, "16385"],
        [SLOT_COUNT_PROMPT, "3"],
        [RECEIVER_PROMPT, "#e"],
        [FIRST, "#e"],
        [FIRST, "done"],
      ),
    ).toContain("*** No source nodes given, operation aborted.");
    expect(
      await runInteractive("reshard @a", [SLOT_COUNT_PROMPT, "3"], [RECEIVER_PROMPT, "nosuch"]),
    ).toContain("(nosuch) is not known");
    expect(
      await runInteractive("reshard @a", [SLOT_COUNT_PROMPT, "3"], [RECEIVER_PROMPT, "#e"], [FIRST, "#d"]),
    ).toEndWith("(1)");
    const before = await twins.table(ALL);
    const no = await runInteractive(
      "reshard @a",
      [SLOT_COUNT_PROMPT, "3"],
      [RECEIVER_PROMPT, "#e"],
      [FIRST, "all"],
      [PROCEED, "no"],
    );
    expect(no).toContain("Ready to move 3 slots.");
    expect(no).toEndWith("(1)");
    expect(await twins.table(ALL)).toEqual(before);
  });

  test("interactive reshard moves the requested slots", async () => {
    await runInteractive(
      "reshard @a",
      [SLOT_COUNT_PROMPT, "12"],
      [RECEIVER_PROMPT, "#e"],
      [FIRST, "#a"],
      [SECOND, "#c"],
      [THIRD, "done"],
      [PROCEED, "yes"],
    );
    await twins.table(ALL);
    await expectDataIntact();
  });

  test("rebalance empties a master of weight 0, which then becomes a replica", async () => {
    await twins.same("rebalance @a --cluster-weight #e=0 #a=5473 #b=5440 #c=5471 --cluster-pipeline 20");
    expect((await twins.table(ALL)).at(-1)).toStartWith("e slave ");
    await expectDataIntact();
  });

  test("del-node removes a replica and rejects a master with slots", async () => {
    expect(await twins.same("del-node @a #b")).toContain(
      "[ERR] Node b is not empty! Reshard data away and try again.",
    );
    expect(await twins.same(`del-node @a ${UNKNOWN_ID}`)).toContain(`[ERR] No such node ID ${UNKNOWN_ID}`);
    expect(await twins.same("del-node @c #d")).toContain(
      ">>> Sending CLUSTER RESET SOFT to the deleted node.",
    );
    await twins.table([...MASTERS, "e"]);
    await expectDataIntact();
  });

  test("import copies and moves keys from a standalone Redis or slotmesh server", async () => {
    await twins.both(async (twin) => {
      await twin.start("own", { "cluster-enabled": "no" });
      await twin.startRedis7("redis", {});
      await twin.start("single", { "cluster-enabled": "no" });
      await fillStandalone(twin, "own", "imported");
      await fillStandalone(twin, "redis", "moved");
      const single = await twin.server("single").connect();
      // This key will replace a key with a TTL of 1000 seconds. Use a clearly longer TTL, so that the time
      // that the transfers take cannot affect the comparison of expiry times.
      await single.ok("SET", "imported:text", "another value", "EX", 1005);
    });
    const size = (name: string): Promise<[unknown, unknown]> =>
      twins.both(async (twin) => (await twin.server(name).connect()).ask("DBSIZE"));

    expect(await twins.same("import @a --cluster-from @own --cluster-copy")).toContain(
      "Migrating imported:list to ",
    );
    expect(await size("own")).toEqual([5, 5]);
    await twins.same("import @a --cluster-from @redis");
    expect(await size("redis")).toEqual([0, 0]);
    const addedKeys = ["imported", "moved"]
      .flatMap((name) => KEY_TYPES.map((type) => `${name}:${type} is new`))
      .toSorted();
    expect((await twins.changes(written, MASTERS)).toSorted()).toEqual(
      [...addedKeys, ...addedKeys].toSorted(),
    );
    written = await twins.both((twin) => twin.readContents(MASTERS));

    // An existing key is overwritten only with --cluster-replace.
    expect(await twins.same("import @a --cluster-from @single")).toContain(
      "BUSYKEY Target key name already exists.",
    );
    expect(await size("single")).toEqual([1, 1]);
    await expectDataIntact();
    await twins.same("import @a --cluster-from @single --cluster-replace");
    expect(await size("single")).toEqual([0, 0]);
    const replaced = "imported:text has another value";
    expect(await twins.changes(written, MASTERS)).toEqual([replaced, replaced]);
    written = await twins.both((twin) => twin.readContents(MASTERS));
  });

  longTest("import authenticates to the source, and rejects a cluster node as the source", async () => {
    await twins.both(async (twin) => {
      await (await twin.server("own").connect()).ok("CONFIG", "SET", "requirepass", "open");
    });
    expect(await twins.same("import @a --cluster-from @b")).toContain(
      "[ERR] The source node should not be a cluster",
    );
    expect(await twins.same("import @a")).toContain("[ERR] Option '--cluster-from' is required");
    expect(await twins.same("import @a --cluster-from @own")).toContain("NOAUTH");
    const flags = "--cluster-from @own --cluster-replace --cluster-from-pass open";
    await twins.same(`import @a ${flags} --cluster-copy`);
    await twins.same(`import @a ${flags} --cluster-from-user default`);
    const restored = (await twins.changes(written, MASTERS)).filter(
      (change) => !change.includes(" expires "),
    );
    expect(restored).toEqual(["imported:text has another value", "imported:text has another value"]);
    written = await twins.both((twin) => twin.readContents(MASTERS));
  });

  test("set-timeout updates every node and its configuration file", async () => {
    expect(await twins.same("set-timeout @a 16000")).toContain("4 OK, 0 ERR");
    expect(await twins.same("set-timeout @a 50")).toContain("less than 100 milliseconds");
    for (const twin of [twins.reference, twins.subject]) {
      for (const name of [...MASTERS, "e"]) {
        const file = readFileSync(join(twin.server(name).dir, "server.conf"), "utf8");
        expect(file).toMatch(/^cluster-node-timeout 16000$/m);
      }
    }
  });

  test("backup writes nodes.json and one RDB file per master, which redis-server can load", async () => {
    await twins.same("backup @a ~");
    const [theirs, ours] = await twins.both(async (twin) => {
      const text = readFileSync(join(twin.dir, "nodes.json"), "utf8");
      const nodes = JSON.parse(twin.statements(text).join("\n")) as { name: string; port: number | string }[];
      for (const node of nodes) node.port = twin.named.find(({ port }) => port === node.port)?.name ?? "";
      return {
        nodes: nodes.toSorted((one, other) => one.name.localeCompare(other.name)),
        files: twin.statements(readdirSync(twin.dir).join("\n")),
      };
    });
    expect(ours).toEqual(theirs);
    expect(ours.files).toEqual(["nodes.json", ...MASTERS.map((name) => `redis-node-${name}-<${name}>.rdb`)]);
    for (const name of MASTERS) {
      const dir = tempDir(scope);
      const { subject } = twins;
      const file = readdirSync(subject.dir).find((entry) => entry.includes(`-${subject.server(name).port}-`));
      copyFileSync(join(subject.dir, file ?? ""), join(dir, "dump.rdb"));
      const loaded = await startRedis(scope, {}, { dir });
      const digests = [loaded, subject.server(name)].map(async (server) => {
        return (await server.connect()).text("DEBUG", "DIGEST");
      });
      const [copy, original] = await Promise.all(digests);
      expect(copy).toBe(original ?? "");
      await loaded.stop();
    }
  });

  test("the subcommands work on a cluster with a password", async () => {
    await twins.both(async (twin) => {
      for (const name of [...MASTERS, "e"]) {
        const client = await twin.server(name).connect();
        await client.ok("CONFIG", "SET", "masterauth", "open");
        await client.ok("CONFIG", "SET", "requirepass", "open");
      }
    });
    expect(await twins.same("check @a")).toContain("[ERR] Node a NOAUTH Authentication required.");
    expect(await twins.same("-a wrong --cluster check @a")).toContain("WRONGPASS");
    expect(await twins.same("-a open --cluster check @a")).toContain("[OK] All 16384 slots covered.");
    const some = "--cluster-slots 10 --cluster-yes";
    const away = `--cluster reshard @a --cluster-from #a --cluster-to #b ${some}`;
    expect(await twins.same(`-a open ${away}`)).toEndWith("(0)");
    await twins.agreed([...MASTERS, "e"], "open");
    const back = `--cluster reshard @a --cluster-from #b --cluster-to #a ${some}`;
    expect(await twins.same(`--user default --pass open --no-auth-warning ${back}`)).toEndWith("(0)");
    await twins.agreed([...MASTERS, "e"], "open");
    expect(await twins.same("rebalance @a", { env: { REDISCLI_AUTH: "open" } })).toContain("2.00% threshold");
    expect(await twins.same("-a open --cluster call @a dbsize")).toContain("e: ");
    expect(await twins.same("-a open --cluster del-node @a #e")).toEndWith("(0)");
    expect(await twins.changes(written, MASTERS, "open")).toEqual([]);
  });
});

const KEY_TYPES = ["text", "list", "set", "hash", "zset"];

async function fillStandalone(twin: Twin, name: string, prefix: string): Promise<void> {
  const client = await twin.server(name).connect();
  await client.mustAll([
    ["SET", `${prefix}:text`, `the text of ${prefix}`, "EX", 1000],
    ["RPUSH", `${prefix}:list`, "1", "two", "3"],
    ["SADD", `${prefix}:set`, "1", "two", "3"],
    ["HSET", `${prefix}:hash`, "field", "value"],
    ["ZADD", `${prefix}:zset`, "1.5", "member"],
  ]);
  expect(await client.ask("DBSIZE")).toBe(KEY_TYPES.length);
}
