// Tests that a link sends a restricted user's scripts only to a shard that applies the user's rules.
import { expect, test } from "bun:test";
import { byteText } from "../../../src/base/byte-text.ts";
import { Log } from "../../../src/io/serving/log.ts";
import { readSettings } from "../../../src/proxy/config/settings.ts";
import { FixedShards } from "../../../src/proxy/upstream/fixed-shards.ts";
import { sendRequest } from "../../../src/proxy/upstream/reply-collector.ts";
import { encodeRequest } from "../../../src/resp/encode.ts";
import { fileScope } from "../../support/cleanup.ts";
import { freePorts } from "../../support/ports.ts";
import { startFakeNode } from "./fake-node.ts";

const scope = fileScope();
const CALLS = ["eval", "EVALSHA", "Eval_Ro", "EVALSHA_RO", "FCALL", "fcall_ro"];

async function startShard(product: string, reply: string) {
  const [port] = await freePorts(1);
  const info = `${product}_version:1`;
  const handshake: Record<string, string> = { CLIENT: reply, INFO: `$${info.length}\r\n${info}` };
  const received: string[] = [];
  startFakeNode(scope, port!, (name) => `${handshake[name] ?? `:${received.push(name)}`}\r\n`);
  const [settings] = readSettings(
    `a:\n  listen: 127.0.0.1:1\n  servers: [127.0.0.1:${port}:1]\n`,
    "proxy.yml",
  );
  const set = new FixedShards(settings!, new Log(undefined, Date.now), () => {});
  scope.defer(() => set.stop());
  return { shard: set.shards[0]!, received };
}

test.each([
  ["slotmesh", "+OK", true],
  ["slotmesh", "-ERR Unrecognized option", false],
  ["redis", "+OK", false],
  ["redis", "-NOPERM denied", false],
])("%s that replies %s to the script user receives scripts: %p", async (product, reply, isAllowed) => {
  const { shard, received } = await startShard(product, reply);
  const link = shard.link({ protocol: 2, database: 0, scriptUser: "app on +@all" }, 0);
  const replies = await Promise.all(
    [...CALLS, "MGET"].map(async (name) => byteText(await sendRequest(link, encodeRequest([name, "a", 0])))),
  );
  expect(replies.pop()).toBe(":7\r\n");
  for (const each of replies) expect(each).toMatch(isAllowed ? /^:/ : /^-NOPERM the proxy cannot enforce/);
  expect(received).toEqual([...CALLS.map((name) => (isAllowed ? name : "EVAL")), "MGET"]);
});

test("a shard that checks no scripts receives no search of a confined user, although it accepts the rules", async () => {
  const { shard, received } = await startShard("slotmesh", "+OK");
  const link = shard.link({ protocol: 2, database: 1, scriptUser: "shop on &* db=1 +@all" }, 0);
  const reply = await sendRequest(link, encodeRequest(["FT.SEARCH", "index", "*"]));
  expect(byteText(reply)).toMatch(/^-NOPERM this shard cannot keep a search/);
  expect(received).toEqual(["SELECT", "EVAL"]);
});

test("a confined user's suggestion commands reach the shard, because they use only their key", async () => {
  const { shard, received } = await startShard("slotmesh", "+OK");
  const link = shard.link({ protocol: 2, database: 1, scriptUser: "shop on &* db=1 +@all" }, 0);
  await sendRequest(link, encodeRequest(["FT.SUGLEN", "key"]));
  expect(received).toEqual(["SELECT", "FT"]);
});
