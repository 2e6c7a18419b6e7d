// Fuzzes the proxy with random input from clients and random replies from shards. The proxy must keep serving
// a well-behaved client.
import { expect, test } from "bun:test";
import { Proxy } from "../../../src/proxy/proxy.ts";
import { readSettings } from "../../../src/proxy/config/settings.ts";
import { Log } from "../../../src/io/serving/log.ts";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { freePorts } from "../../support/ports.ts";
import { type Random, seeded } from "../../support/random.ts";
import { encodeRequest } from "../../support/resp.ts";
import { tempDir } from "../../support/temp.ts";
import { timedLoops } from "../../support/repetitions.ts";

const scope = fileScope();
const rounds = timedLoops(1);

const REPLIES = [
  "+OK\r\n",
  "$3\r\nabc\r\n",
  "$-1\r\n",
  ":1\r\n",
  "*2\r\n+a\r\n:1\r\n",
  "-ERR no\r\n",
  "*0\r\n",
  "-MOVED 1 127.0.0.1:1\r\n",
];

/**
 * Starts a fake shard that answers each request with a random reply, and occasionally sends random bytes or
 * disconnects.
 */
function startRandomShard(port: number, random: Random): void {
  const server = Bun.listen({
    hostname: "127.0.0.1",
    port,
    socket: {
      data(socket, chunk) {
        const count = chunk.toString("latin1").split("*").length - 1;
        for (let i = 0; i < count; i++) {
          if (random.chance(0.01)) {
            socket.end();
            return;
          }
          socket.write(random.chance(0.02) ? random.bytes(random.between(1, 40)) : random.pick(REPLIES));
        }
      },
    },
  });
  scope.defer(() => server.stop(true));
}

const COMMANDS = [
  "get",
  "SET",
  "mget",
  "MSET",
  "del",
  "multi",
  "exec",
  "watch",
  "discard",
  "scan",
  "keys",
  "dbsize",
  "eval",
  "blpop",
];
const MORE_COMMANDS = [
  "subscribe",
  "psubscribe",
  "unsubscribe",
  "publish",
  "hello",
  "select",
  "client",
  "reset",
  "quit",
  "zunion",
  "sort",
  "info",
];

function stream(random: Random): Buffer {
  const requests = Array.from({ length: random.between(1, 8) }, () => {
    const words = Array.from({ length: random.below(5) }, () =>
      random.pick(["a", "b", "", "1", "3", "0", "{", "id", "x".repeat(50)]),
    );
    return encodeRequest([random.pick([...COMMANDS, ...MORE_COMMANDS]), ...words]);
  });
  const bytes = Buffer.concat(requests);
  if (random.chance(0.3)) for (let i = 0; i < 3; i++) bytes[random.below(bytes.length)] = random.below(256);
  return random.chance(0.2) ? bytes.subarray(0, random.below(bytes.length)) : bytes;
}

test("the proxy survives random input from clients and shards", async () => {
  await seeded(async (random) => {
    const [port = 0, ...shards] = await freePorts(4);
    for (const shard of shards) startRandomShard(shard, random);
    const servers = shards.map((shard) => `127.0.0.1:${shard}:1`).join(", ");
    const text = `a:\n  listen: 127.0.0.1:${port}\n  fan_out: true\n  timeout: 200\n  servers: [${servers}]\n`;
    const proxy = new Proxy(new Log(`${tempDir(scope)}/log`, Date.now));
    scope.defer(() => proxy.stop());
    await proxy.apply(readSettings(text, "proxy.yml"));
    const healthyClient = await Client.open(port);
    scope.defer(() => healthyClient.close());
    for (const _ of rounds(10)) {
      const clients = await Promise.all(Array.from({ length: 50 }, () => Client.open(port)));
      for (const client of clients) client.write(stream(random));
      expect(await healthyClient.ask("PING")).toBe("PONG");
      for (const client of clients) {
        if (random.chance(0.5)) client.finish();
        else client.close();
      }
    }
  });
});
