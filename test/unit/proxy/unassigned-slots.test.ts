// Tests requests for slots that had no owner when the proxy last read the slot map, as while a cluster forms.
import { expect, test } from "bun:test";
import { Log } from "../../../src/io/serving/log.ts";
import { readSettings } from "../../../src/proxy/config/settings.ts";
import { Proxy } from "../../../src/proxy/proxy.ts";
import { readSlots } from "../../../src/client/slots.ts";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { freePorts } from "../../support/ports.ts";
import { tempDir } from "../../support/temp.ts";
import { encodeAddress, startFakeNode } from "./fake-node.ts";

const scope = fileScope();

/** The seed's slot map never includes the slot of "key". A standalone server is listed before the seed. */
async function connect(
  map: "empty" | "partial",
  readFrom: string,
  seedReply: (owner: number, seed: number) => string,
) {
  const [port = 0, standalone = 0, seed = 0, owner = 0] = await freePorts(4);
  const slots = map === "empty" ? "*0\r\n" : `*1\r\n*3\r\n:0\r\n:100\r\n${encodeAddress(seed)}`;
  const answerWith = (reply: string) => (name: string) =>
    name === "CLUSTER" ? slots : name === "READONLY" ? "+OK\r\n" : reply;
  startFakeNode(scope, standalone, (name) =>
    name === "CLUSTER" ? "-ERR no cluster\r\n" : "+standalone\r\n",
  );
  startFakeNode(scope, seed, answerWith(seedReply(owner, seed)));
  startFakeNode(scope, owner, answerWith("+owner\r\n"));
  const proxy = new Proxy(new Log(`${tempDir(scope)}/log`, Date.now));
  scope.defer(() => proxy.stop());
  const settings = `a:\n  listen: 127.0.0.1:${port}\n  read_from: ${readFrom}\n  cluster: [127.0.0.1:${standalone}, 127.0.0.1:${seed}]\n`;
  await proxy.apply(readSettings(settings, "proxy.yml"));
  const client = await Client.open(port);
  scope.defer(() => client.close());
  return client;
}

test.each([
  ["empty", "master"],
  ["partial", "master"],
  ["partial", "replica"],
] as const)(
  "a request reaches the new owner if the map is %s and reads go to the %s",
  async (map, readFrom) => {
    const client = await connect(map, readFrom, (owner) => `-MOVED 12539 127.0.0.1:${owner}\r\n`);
    expect(await client.ask("GET", "key")).toBe("owner");
    expect(await client.ask("SET", "key", 1)).toBe("owner");
    expect(await client.ask("BLPOP", "key", 0)).toBe("owner");
  },
);

test("a slot that still has no owner gets the cluster's error", async () => {
  const client = await connect("partial", "master", () => "-CLUSTERDOWN Hash slot not served\r\n");
  expect(await client.ask("GET", "key")).toBe("-CLUSTERDOWN Hash slot not served");
});

// Valkey shows the internal secret of a Redis 8 node in place of its address, followed by arbitrary bytes.
const SECRET = `${"5f".repeat(20)}B:\x04`;

test("a secret in a redirect or a slot map is not used as a host", async () => {
  const client = await connect("partial", "master", (owner) => `-MOVED 12539 ${SECRET}:${owner}\r\n`);
  expect(await client.ask("GET", "key")).toBe("owner");
  expect(readSlots([[0, 9, [SECRET, 7001]]], "queried")[0]!.nodes).toEqual([{ host: "queried", port: 7001 }]);
});

test("a secret in an endless redirect does not reach the client", async () => {
  const client = await connect("partial", "master", (_, seed) => `-MOVED 12539 ${SECRET}:${seed}\r\n`);
  expect(await client.ask("GET", "key")).toMatch(/^-MOVED 12539 :\d+$/);
  const [, , executed] = await client.pipeline([["MULTI"], ["GET", "key"], ["EXEC"]]);
  expect(executed!.raw.toString()).toMatch(/^-MOVED 12539 :\d+\r\n$/);
});

test("a secret does not reach the client if a line feed cuts its redirect short", async () => {
  const client = await connect("partial", "master", (owner) => `-MOVED 12539 ${SECRET}\n:${owner}\r\n`);
  expect(await client.ask("GET", "key")).toBe("-MOVED 12539");
});
