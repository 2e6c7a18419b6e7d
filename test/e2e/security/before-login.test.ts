// Tests what a client can make a node, a sentinel, the proxy and the HTTP API hold before it logs in.
import { beforeAll, describe, expect, test } from "bun:test";
import { connect, type Socket } from "node:net";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { freePort } from "../../support/ports.ts";
import type { Child } from "../../support/process.ts";
import { startProxy } from "../../support/proxy/proxy.ts";
import { startSentinel } from "../../support/replication/sentinels.ts";
import { encodeRequest } from "../../support/resp.ts";
import { loopback, RawHttp, startRest } from "../../support/rest-client.ts";
import { type Server, startRedis, startSlotmesh } from "../../support/servers.ts";

const MIB = 1024 * 1024;
const NO_AUTH = "-NOAUTH Authentication required.\r\n";
/** More than the kernel's buffers at both ends can take. */
const MAX_SENT_BYTES = 48 * MIB;
const access = { password: "pw" };
const scope = fileScope();

function open(port: number): Socket {
  const socket = connect(port, "127.0.0.1").on("error", () => {});
  scope.defer(() => void socket.destroy());
  return socket;
}

/** Repeats a request and never reads. Resolves to true if the server closes the connection before MAX_SENT_BYTES. */
async function isFloodClosed(port: number, request: string): Promise<boolean> {
  const socket = open(port).pause();
  const bytes = Buffer.from(request.repeat(Math.ceil(65_536 / request.length)));
  for (let sentBytes = 0; sentBytes < MAX_SENT_BYTES; sentBytes += bytes.length) {
    const error = await new Promise((resolve) => socket.write(bytes, resolve));
    if (error instanceof Error || socket.destroyed) return true;
  }
  return false;
}

let node: Server;
beforeAll(async () => {
  node = await startSlotmesh(scope, { "cluster-enabled": "no" }, access);
});

const STARTS: Readonly<Record<string, () => Promise<{ readonly port: number; readonly child: Child }>>> = {
  "a node": () => Promise.resolve(node),
  "a sentinel": () => startSentinel(scope, "slotmesh", [], access),
  "the proxy": () => startProxy(scope, { redis_auth: "pw", servers: [`${node.address}:1`] }),
};

describe.each(Object.keys(STARTS))("%s", (name) => {
  let port: number;
  let child: Child;
  beforeAll(async () => {
    ({ port, child } = await STARTS[name]!());
  });

  test("closes clients that never read", async () => {
    const requests = ["PING\r\n", `HELLO 3 ${"x".repeat(10_000)}\r\n`];
    expect(await Promise.all(requests.map((request) => isFloodClosed(port, request)))).toEqual([true, true]);
    await child.waitForOutput("does not read its replies");
  });

  test("answers a long pipeline of a client that reads, and then accepts its password", async () => {
    const count = 300_000;
    const socket = open(port);
    let [receivedBytes, tail] = [0, ""];
    socket.on("data", (chunk: Buffer) => {
      receivedBytes += chunk.length;
      tail = (tail + chunk.toString()).slice(-12);
    });
    socket.write(`${"PING\r\n".repeat(count)}AUTH pw\r\nPING\r\n`);
    await eventually(() => socket.destroyed || tail.endsWith("+PONG\r\n"), 60_000, "the last reply");
    expect([receivedBytes, tail]).toEqual([count * NO_AUTH.length + 12, "+OK\r\n+PONG\r\n"]);
  });

  test("limits the incomplete requests of all such clients together, and keeps an ordinary one", async () => {
    const ordinary = await Client.open(port);
    scope.defer(() => ordinary.close());
    ordinary.write("AUTH p");
    const request = Buffer.from(`*10\r\n${`$16384\r\n${"x".repeat(16_384)}\r\n`.repeat(9)}`);
    const sockets = Array.from({ length: 150 }, () => open(port).resume());
    for (const socket of sockets) socket.write(request);
    const openBytes = (): number => sockets.filter(({ destroyed }) => !destroyed).length * request.length;
    await eventually(() => openBytes() <= 16 * MIB, "the largest clients are closed");
    for (const socket of sockets) socket.destroy();
    ordinary.write("w\r\n");
    await ordinary.read();
    expect(await ordinary.ask("PING")).toBe("PONG");
  });
});

test("a node stops reading behind a paused AUTH, and later runs all that follows", async () => {
  const paused = await startSlotmesh(
    scope,
    { "cluster-enabled": "no", "client-query-buffer-limit": "1mb" },
    access,
  );
  const set = encodeRequest(["SET", "k", "x".repeat(100_000)]);
  const requests = Buffer.concat([encodeRequest(["AUTH", "pw"]), ...Array.from({ length: 12 }, () => set)]);
  const sockets = Array.from({ length: 50 }, () => open(paused.port));
  let received = "";
  await (await paused.connect()).ok("CLIENT", "PAUSE", 1000, "ALL");
  for (const socket of sockets)
    socket.on("data", (chunk: Buffer) => (received += chunk.toString())).write(requests);
  const expected = "+OK\r\n".repeat(13 * sockets.length);
  await eventually(
    () => sockets.some(({ destroyed }) => destroyed) || received.length >= expected.length,
    60_000,
    "all replies",
  );
  expect(received.length).toBe(expected.length);
});

test("concurrent health checks of the proxy share one PING", async () => {
  const shard = await startRedis(scope);
  const statsPort = await freePort();
  await startProxy(scope, { servers: [`${shard.address}:1`], stats_port: statsPort });
  const operator = await shard.connect();
  await operator.ok("CONFIG", "RESETSTAT");
  process.kill(shard.child.pid, "SIGSTOP");
  const check = async (): Promise<string> => (await fetch(`http://127.0.0.1:${statsPort}/health`)).text();
  await Promise.all(Array.from({ length: 100 }, check)).finally(() =>
    process.kill(shard.child.pid, "SIGCONT"),
  );
  await eventually(async () => (await check()).includes('"ok"'), "the shard replies again");
  const [, calls] = /cmdstat_ping:calls=(\d+)/.exec(await operator.text("INFO", "commandstats"))!;
  expect(Number(calls)).toBeLessThan(100);
});

test("RESET does not cost a client the large reply before it", async () => {
  const client = await node.connect();
  await client.must("SETRANGE", "large", 30 * MIB - 1, "x");
  const [value, reset] = await Promise.all([client.must("GET", "large"), client.must("RESET")]);
  expect([String(value).length, reset]).toEqual([30 * MIB, "RESET"]);
});

test("a node logs a repeated reason for closing such clients once", async () => {
  for (let i = 0; i < 20; i++) {
    const client = await Client.open(node.port);
    client.write("POST / HTTP/1.1\r\n");
    await client.untilClosed();
  }
  await (await node.connect()).ok("DEBUG", "LOG", "last line");
  await node.child.waitForOutput("last line");
  expect(node.child.output.split("SECURITY ATTACK").length - 1).toBeWithin(1, 10);
});

test("the HTTP API closes clients without a token that never read", async () => {
  const { server } = await startRest(scope, { ...loopback(node.port), ...access });
  // The response repeats the last header, and therefore soon fills the socket.
  const requests = ["", "Expect: x\r\n"].map(
    (header) =>
      `OPTIONS / HTTP/1.1\r\n${header}Access-Control-Request-Headers: ${"x".repeat(60_000)}\r\n\r\n`,
  );
  let results: boolean[] | undefined;
  void Promise.all(requests.map((request) => isFloodClosed(server.port, request))).then(
    (all) => (results = all),
  );
  expect(await eventually(() => results, 60_000, "the connections are closed")).toEqual([true, true]);
});

test("the HTTP API limits the requests of a connection without a token", async () => {
  const { server, token } = await startRest(scope, { ...loopback(node.port), ...access });
  const request = (header: string): string => `GET /ping HTTP/1.1\r\nHost: localhost\r\n${header}\r\n`;
  /** Sends one request after the other, and returns the number of responses before the close. */
  async function countResponses(header: string): Promise<number> {
    const raw = new RawHttp(scope, server.port, request(header));
    const count = (): number => raw.text.match(/HTTP\/1.1 \d+ [^}]*\}/g)?.length ?? 0;
    let sent = 1;
    raw.socket.on("data", () => count() === sent && sent++ < 300 && raw.socket.write(request(header)));
    await eventually(() => raw.isClosed || count() === 300);
    return count();
  }
  expect(await countResponses("")).toBe(128);
  expect(await countResponses(`Authorization: Bearer ${token}\r\n`)).toBe(300);
});
