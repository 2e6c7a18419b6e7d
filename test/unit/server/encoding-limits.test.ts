// A replica, or a node that replays its AOF, may have other encoding limits than the node that logged the writes.
import { expect, test } from "bun:test";
import { EXPIRED_ALIVE } from "../../../assembly/abi.ts";
import { fileScope } from "../../support/cleanup.ts";
import { randomCommand } from "../../support/copy/random-commands.ts";
import { bareNode, logOf, Peer } from "../../support/node.ts";
import { type Random, seeded } from "../../support/random.ts";
import { repetitions } from "../../support/repetitions.ts";
import { type Argument, encodeRequest } from "../../support/resp.ts";

const scope = fileScope();
const DEBUG = { "enable-debug-command": "yes" };

/** `replay` applies the master's new records to the replica, and throws if one fails. */
function pair(masterLimits: Record<string, string>, replicaLimits: Record<string, string>) {
  const origin = bareNode(scope, { ...DEBUG, ...masterLimits });
  const node = bareNode(scope, { ...DEBUG, ...replicaLimits });
  const [master, replica, readLog] = [new Peer(origin), new Peer(node), logOf(origin)];
  const replay = (): void => void node.memory.withExpired(EXPIRED_ALIVE, () => replica.mustChunk(readLog()));
  return { master, replica, replay };
}

const hllLimit = (bytes: number) => ({ "hll-sparse-max-bytes": String(bytes) });

test.each([
  ["APPEND hll x", "GET hll"],
  ["SETRANGE hll 20 x", "GET hll"],
  ["SETBIT hll 200 1", "GET hll"],
  ["BITFIELD hll INCRBY u8 160 1", "GET hll"],
  ["BITOP NOT result hll", "GET result"],
  ["BITOP OR result missing hll", "GET result"],
  ["BITOP DIFF result hll missing", "GET result"],
  ["SORT names BY nosort GET * STORE result", "LRANGE result 0 -1"],
])("%s stores the same bytes under another hll-sparse-max-bytes", (write, read) => {
  for (const limits of [
    [3000, 0],
    [0, 3000],
  ] as const) {
    const { master, replica, replay } = pair(hllLimit(limits[0]), hllLimit(limits[1]));
    const lines = ["PFADD hll a b c", "EXPIRE hll 1000", "RPUSH names hll", write];
    for (const line of lines) master.must(...line.split(" "));
    replay();
    for (const line of [read, "PEXPIRETIME hll"])
      expect(replica.must(...line.split(" "))).toBe(master.must(...line.split(" ")));
  }
});

const WRITES = [
  ["APPEND", "a", "x"],
  ["SETBIT", "b", "200", "1"],
  ["SET", "c", "1"],
];

test.each([
  ["a pipeline", WRITES],
  ["a script", [["EVAL", WRITES.map((args) => `redis.call('${args.join("', '")}')`).join(" "), "0"]]],
])("%s propagates the bytes of a HyperLogLog too", (_, requests) => {
  const { master, replica, replay } = pair(hllLimit(3000), hllLimit(0));
  for (const key of ["a", "b"]) master.must("PFADD", key, "x");
  master.mustChunk(Buffer.concat(requests.map((args) => encodeRequest(args))));
  replay();
  expect(replica.must("DEBUG", "DIGEST")).toBe(master.must("DEBUG", "DIGEST"));
});

/** A sparse HyperLogLog whose registers are all 0, followed by runs that do not belong there. */
const corruptHll = (surplusBytes: number): Buffer =>
  Buffer.concat([
    Buffer.from("HYLL\x01"),
    Buffer.alloc(11),
    Buffer.of(0x7f, 0xff),
    Buffer.alloc(surplusBytes),
  ]);

test("a PFADD that has not noticed a corrupt value replays under a lower hll-sparse-max-bytes", () => {
  const { master, replica, replay } = pair(hllLimit(3000), hllLimit(0));
  master.must("SET", "hll", corruptHll(1));
  master.must("PFADD", "hll", "a", "b");
  replay();
  expect(replica.must("GET", "hll")).toBe(master.must("GET", "hll"));
  expect(replica.ask("PFADD", "hll", "c")).toStartWith("-INVALIDOBJ");
});

test("a corrupt HyperLogLog does not outgrow the longest valid one", () => {
  const client = new Peer(bareNode(scope, hllLimit(100_000)));
  client.must("SET", "hll", corruptHll(2 * 16_384 - 2));
  expect(client.ask("PFADD", "hll", "a")).toStartWith("-INVALIDOBJ");
});

test.each([
  ["XADD s 1 f v;XADD s 9 f v;XDEL s 9;XSETID s 1;XADD s 5 f v;XADD s 8 f v;XTRIM s MINID 7", ["8-0"]],
  ["XADD s 8 f v;XADD s 9 f v;XDEL s 9;XTRIM s MINID 9;XSETID s 1;XADD s 2 f v;XADD s 3 f v", ["2-0", "3-0"]],
])(
  "the listpack boundaries do not matter after a replayed XSETID has lowered the last ID: %s",
  (lines, ids) => {
    // Only the log of Redis 7.0 or of the previous release sets an ID below a deleted one.
    for (const entries of ["1", "2", "3", "100"]) {
      const node = bareNode(scope, { "stream-node-max-entries": entries });
      const replica = new Peer(node);
      for (const line of lines.split(";"))
        node.memory.withExpired(EXPIRED_ALIVE, () => replica.must(...line.split(" ")));
      expect([...replica.must("XRANGE", "s", "-", "+").match(/\d+-0/g)!]).toEqual(ids);
    }
  },
);

const LIMITS = [
  "hash-max-listpack-entries",
  "hash-max-listpack-value",
  "list-max-listpack-size",
  "set-max-intset-entries",
  "set-max-listpack-entries",
  "set-max-listpack-value",
  "stream-node-max-entries",
  "zset-max-listpack-entries",
  "zset-max-listpack-value",
];
const FEATURES = {
  hasShortExpiries: false,
  hasFieldExpiries: true,
  hasMsetex: true,
  isSlotmesh: true,
  databases: [0],
};

/** Returns writes whose result could depend on the listpack boundaries of a stream. Its last ID is near `top`. */
function streamWrites(random: Random, top: number): Argument[][] {
  const id = Math.max(top - random.below(8), 1);
  const later = Array.from({ length: 16 }, (_, i) => id + 1 + i);
  const threshold = random.pick([
    ["MAXLEN", random.below(20)],
    ["MINID", id],
  ] as const);
  return random.weighted<Argument[][]>([
    [8, () => [["XADD", "s", top + random.between(1, 3), "f", "v"]]],
    [1, () => [["XDEL", "s", id]]],
    [2, () => [["XDEL", "s", ...later], ["XSETID", "s", id]]],
    [2, () => [["XTRIM", "s", threshold[0], random.pick(["=", "~"]), threshold[1]]]],
  ]); // prettier-ignore
}

test("random writes give the same data while the limits of both nodes change", () =>
  seeded((random) => {
    const { master, replica, replay } = pair({}, {});
    const lastId = (): number =>
      Number(/last-generated-id\r\n.*\r\n(\d+)/.exec(master.ask("XINFO", "STREAM", "s"))?.[1] ?? 0);
    for (let i = 0; i < repetitions(3000, 30_000); i++) {
      if (random.chance(0.1))
        random
          .pick([master, replica])
          .must("CONFIG", "SET", random.pick(LIMITS), random.pick([1, 2, 3, 5, 128]));
      const requests = random.chance(0.5)
        ? streamWrites(random, lastId())
        : [randomCommand(random, FEATURES, () => "t")];
      // A random request may be rejected, but it must not block.
      for (const request of requests)
        if (request[0] !== "BLMOVE") expect(master.ask(...request)).not.toBe("");
      replay();
      expect(replica.must("DEBUG", "DIGEST"), requests.join(";")).toBe(master.must("DEBUG", "DIGEST"));
    }
  }));
