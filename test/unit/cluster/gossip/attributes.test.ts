// Tests which bus extensions each kind of peer is sent, and the shard ID in nodes.conf.
import { expect, test } from "bun:test";
import { PREVIOUS_LEVEL, TOO_OLD } from "../../../../src/base/protocol-level.ts";
import { decodeExtensions, encodeExtensions } from "../../../../src/cluster/bus/extensions.ts";
import { type Extensions, FLAG_LIGHT_HEADER, FLAG_MASTER } from "../../../../src/cluster/bus/message.ts";
import { formatNodesConf } from "../../../../src/cluster/nodes-conf.ts";
import { listSlots } from "../../../../src/cluster/requests/replies.ts";
import { AS_REPLICA, B, OneNode, THREE_MASTERS } from "../one-node.ts";
import { ScriptedNode } from "../scripted-node.ts";

const SHARD_ID = "0123456789".repeat(4);
const clientAttributes = { availabilityZone: "west", clientIpv4: "10.1.1.1" };
const shardId = expect.stringMatching(/^[0-9a-f]{40}$/);

test.each<[string, Extensions, number, unknown]>([
  ["Redis 7.0", {}, 0, undefined],
  ["Redis 8", { attributes: { shardId: SHARD_ID } }, 0, { shardId }],
  ["Valkey", {}, FLAG_LIGHT_HEADER, { ...clientAttributes, shardId }],
  ["slotmesh", { readsCompact: true }, 0, { ...clientAttributes, protocolLevel: 2 }],
])("%s is sent only the attributes that it needs and knows", (_, extensions, flags, expected) => {
  const node = new ScriptedNode(THREE_MASTERS, { clientAttributes });
  const effects = node.receive(B, { type: "ping", gossip: [], extensions }, { flags: FLAG_MASTER | flags });
  const { body } = effects.findLast((effect) => effect.type === "send")!.message;
  expect<unknown>("gossip" in body && body.extensions.attributes).toEqual(expected);
});

test.each([
  [PREVIOUS_LEVEL - 1, false],
  [PREVIOUS_LEVEL, true],
  [undefined, true],
  [256, true],
])("a heartbeat with the protocol level %p is answered: %p", (protocolLevel, isAnswered) => {
  const attributes = protocolLevel === undefined ? {} : { protocolLevel };
  const encoded = encodeExtensions({ attributes, readsCompact: true });
  const extensions = decodeExtensions(Buffer.concat(encoded), encoded.length)!;
  const effects = new ScriptedNode(THREE_MASTERS).receive(B, { type: "ping", gossip: [], extensions });
  expect(effects.some(({ type }) => type === "send")).toBe(isAnswered);
  expect(effects.some((effect) => effect.type === "log" && effect.text.includes(TOO_OLD))).toBe(!isAnswered);
});

test("every PONG of a replica to Redis 8 has a shard ID", () => {
  const node = new ScriptedNode(AS_REPLICA);
  for (const extensions of [{ attributes: { shardId: SHARD_ID } }, {}]) {
    const effects = node.receive(B, { type: "ping", gossip: [], extensions });
    const { body } = effects.find((effect) => effect.type === "send")!.message;
    expect<unknown>("gossip" in body && body.extensions.attributes).toEqual({ shardId });
  }
});

test("Redis's internal secret is not taken for a client address", () => {
  const [secret] = encodeExtensions({ attributes: { clientIpv4: SHARD_ID } });
  expect(decodeExtensions(secret!, 1)).toEqual({});
});

test("a client's address family and TLS select the announced address", () => {
  const { state } = new OneNode(THREE_MASTERS, {
    clientAttributes: { clientIpv6: "fd00::1", clientTlsPort: 443 },
  });
  const first = (isTls: boolean, localAddress: string): unknown =>
    listSlots(state, { isTls, localAddress })[0]!.nodes[0];
  expect(first(true, "[::1]:7001")).toMatchObject({ host: "fd00::1", port: 443 });
  expect(first(false, "10.0.0.1:7001")).toMatchObject({ host: "10.0.0.1", port: 7001 });
  expect(formatNodesConf(state)).toContain(" 10.0.0.1:7001@17001 ");
});

test("the shard ID of a peer's nodes.conf is kept, in a variable that older servers skip", () => {
  const theirs = AS_REPLICA.replace(
    "b.example",
    `,availability-zone=z,client-ipv6=::1,tls-port=0,shard-id=${SHARD_ID}`,
  );
  const saved = formatNodesConf(new OneNode(theirs).state);
  expect(saved).not.toContain("=");
  expect(saved).toEndWith(` shard-${SHARD_ID} 1\n`);
  const { state } = new OneNode(saved);
  expect(state.shardIdOf(state.myself)).toBe(SHARD_ID);
});
