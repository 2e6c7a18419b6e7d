// Tests the reading of CLUSTER NODES from a Valkey node that lists Redis 8's secret as an address.
import { expect, test } from "bun:test";
import { readClusterNodes } from "../../../src/admin/listed-secrets.ts";
import { NodeReplyError } from "../../../src/client/errors.ts";

const [A, B, C] = ["a".repeat(40), "b".repeat(40), "c".repeat(40)];
const SECRET = "5f".repeat(20);

const nodesWith = (first: string, second: string) =>
  `${A} ${first}:7001@17001,host.name master - 0 1 1 connected 0-99\n` +
  `${B} 127.0.0.1:7002@17002 myself,master - 0 1 2 connected 100-16383\n` +
  `${C} ${second}:7003@17003 master - 0 1 3 connected\n`;

const shardsWith = (first: string, second: string) =>
  Object.entries({ [A]: first, [B]: "127.0.0.1", [C]: second }).map(([id, ip]) => [
    "nodes",
    [["id", id, "ip", ip]],
  ]);

const read = (nodes: string, shards: () => ReturnType<typeof shardsWith>) =>
  readClusterNodes({ ask: async (_, subcommand) => (subcommand === "NODES" ? nodes : shards()) });

const SHORT_BYTES = ["", "Bj\x04\x01", " ,:@\r\n\uFFFD"];
const STRAY_BYTES = [
  ...SHORT_BYTES,
  "59 127.0.0.1:7002@17002,,tls-port=0 master - 0 1 2 connected\nvars currentEpoch 3 lastVoteEpoch 0\n",
  "\n:7003@17003 master - 0 1 3 connected\n",
  `\n${nodesWith(SECRET, SECRET)}`,
];

test.each(STRAY_BYTES)("a secret is dropped with the bytes that follow it (%#)", async (bytes) => {
  for (const other of STRAY_BYTES) {
    const ips = [SECRET + bytes, SECRET + other] as const;
    expect(await read(nodesWith(...ips), () => shardsWith(...ips))).toBe(nodesWith("", ""));
  }
});

test("both requests are repeated if the bytes change between them", async () => {
  const ip = SECRET + STRAY_BYTES.at(-1);
  const replies = [shardsWith(SECRET, "::1"), shardsWith(ip, "::1")];
  expect(await read(nodesWith(ip, "::1"), () => replies.shift()!)).toBe(nodesWith("", "::1"));
});

function deny(): never {
  throw new NodeReplyError("127.0.0.1:7002", "CLUSTER SHARDS", "NOPERM");
}

test.each(SHORT_BYTES)("a secret is dropped without a matching CLUSTER SHARDS: %j", async (bytes) => {
  for (const shards of [deny, () => []])
    expect(await read(nodesWith(SECRET + bytes, "::1"), shards)).toBe(nodesWith("", "::1"));
});

test("a reply without a secret needs no further request", async () => {
  const nodes = nodesWith("10.0.0.1", "::1");
  expect(await read(nodes, () => expect.unreachable())).toBe(nodes);
});
