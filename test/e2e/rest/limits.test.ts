// Tests the HTTP API's framing, its limits and its answers to malformed requests.
import { beforeAll, expect, test } from "bun:test";
import type { RestServerOptions } from "../../../src/http/rest/options.ts";
import { fileScope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import { loopback, type RestClient, startRest } from "../../support/rest-client.ts";
import { type Server, startRedis } from "../../support/servers.ts";

const scope = fileScope();
const CHUNKED = "Transfer-Encoding: chunked\r\n\r\n";

let server: Server;
let rest: RestClient;
const limited = (limits: RestServerOptions["limits"]): Promise<RestClient> =>
  startRest(scope, loopback(server.port), { limits });
const untilBlocked = (): Promise<unknown> =>
  eventually(async () => String(await rest.must("INFO", "clients")).includes("blocked_clients:1"));

beforeAll(async () => {
  server = await startRedis(scope, { "proto-max-bulk-len": "1mb" });
  rest = await limited({});
});

test("a malformed body or URL gets a 400", async () => {
  const bodies = [
    "",
    "{}",
    '["GET",]',
    '["GET" "k"]',
    '["PING"]x',
    '["GET",{}]',
    '["GET",01]',
    '["a\nb"]',
    '["\\x"]',
    '["open',
  ];
  for (const body of [...bodies, "[".repeat(1_000_000), Buffer.from('["GET","\xff"]', "latin1")])
    for (const path of ["/", "/pipeline"]) {
      const response = await rest.fetch(path, body);
      expect([response.status, await response.text()]).toEqual([
        400,
        expect.stringContaining("failed to parse"),
      ]);
    }
  for (const path of ["/get/%", "/get/%4g", "/get?%"])
    await rest.open(`GET ${path}`).until("invalid percent-encoding");
});

test.each([
  ["Content-Length: 1\r\nContent-Length: 2\r\n\r\n", 400],
  [`Content-Length: 1\r\n${CHUNKED}`, 400],
  [`${CHUNKED}zz\r\n`, 400],
  [`A: ${"a".repeat(70_000)}`, 431],
])("ambiguous framing %# ends the connection", async (text, status) => {
  const http = rest.open("POST /ping", text);
  await eventually(() => http.isClosed);
  expect(http.text).toStartWith(`HTTP/1.1 ${status}`);
});

test("requests may be chunked, split anywhere and sent ahead", async () => {
  const head = `HTTP/1.1\r\nAuthorization: Bearer ${rest.token}\r\n`;
  const requests = `POST /echo ${head}${CHUNKED}2;x=y\r\nab\r\n1\r\nc\r\n0\r\nA: b\r\n\r\nHEAD /ping ${head}\r\nGET /echo/z ${head}\r\n`;
  const [whole, split] = [rest.raw(requests), rest.raw("")];
  split.socket.setNoDelay();
  for (const character of requests)
    await new Promise((resolve) => split.socket.write(character, () => setImmediate(resolve)));
  for (const http of [whole, split])
    expect((await http.until('"z"}')).match(/\{.*?\}/g)).toEqual(['{"result":"abc"}', '{"result":"z"}']);
  await rest.open("DELETE /ping").until("405 Method Not Allowed");
});

test("the body, the pipeline and the reply are limited", async () => {
  const small = await limited({ maxBodyBytes: 100, maxPipelineLength: 2, maxReplyBytes: 1000 });
  expect((await small.fetch("/echo", "x".repeat(100))).status).toBe(200);
  expect((await small.fetch("/echo", "x".repeat(5_000_000))).status).toBe(413);
  await small.open("POST /echo", "Content-Length: 101\r\n\r\n").until("max request size exceeded");
  await small
    .open("POST /echo", `${CHUNKED}1\r\nx\r\n64\r\n${"x".repeat(100)}\r\n`)
    .until("max request size exceeded");
  expect((await small.post("/pipeline", [["PING"], ["PING"]])).status).toBe(200);
  expect((await small.post("/multi-exec", [["PING"], ["PING"], ["PING"]])).status).toBe(413);
  await small.must("SETRANGE", "big", 100_000, "x");
  expect(await small.errorOf("GET", "big")).toStartWith("413 ERR max reply size exceeded");
  expect(await small.must("PING")).toBe("PONG");
});

test("a request that is too large for the server does not close the shared connection", async () => {
  const client = await server.connect();
  const sharedId = await eventually(async () => {
    await rest.must("ECHO", "");
    return /^id=(\d+) .*cmd=echo/m.exec(await client.text("CLIENT", "LIST"))?.[1];
  });
  expect(await rest.errorOf("SET", "k", "x".repeat(2_000_000))).toStartWith("400 ERR");
  expect(await client.text("CLIENT", "LIST", "ID", sharedId)).toStartWith(`id=${sharedId} `);
});

test("streams and blocked requests are limited", async () => {
  const small = await limited({ maxStreams: 1, maxBlockedRequests: 1 });
  const [stream, blocked] = [small.open("GET /subscribe/c"), small.open("GET /blpop/l/0")];
  await Promise.all([stream.until("subscribe,c,1"), untilBlocked()]);
  await small.open("GET /subscribe/c").until("too many open streams");
  expect(await small.errorOf("BLPOP", "l", 0)).toStartWith("429 ERR too many blocked requests");
  for (const { socket } of [stream, blocked]) socket.destroy();
  await eventually(async () => (await small.post("/", ["BLPOP", "l", 0.01])).status === 200);
  await eventually(async () => (await small.open("GET /subscribe/d").until("\r\n")).includes("200 OK"));
});

test("connections without a token give way, and those with a token are limited", async () => {
  const small = await limited({ maxConnections: 1, headerTimeoutMs: 600_000 });
  const oldest = small.raw("OPTIONS / HTTP/1.1\r\n\r\n");
  await oldest.until("200 OK");
  await small.open("GET /ping").until("PONG");
  await small.open("GET /ping").until("too many connections");
  for (let i = 0; i < 128; i++) small.raw("");
  await eventually(() => oldest.isClosed);
});

test("only 64 connections stay open after a request without a token", async () => {
  const small = await limited({ headerTimeoutMs: 600_000 });
  const [silent, loggedIn] = [small.raw(""), small.open("GET /ping")];
  await loggedIn.until("PONG");
  const refused: (typeof silent)[] = [];
  for (let i = 0; i < 66; i++) {
    refused.push(small.raw("GET /ping HTTP/1.1\r\n\r\n"));
    await refused[i]!.until("WRONGPASS");
  }
  await eventually(() => refused.slice(0, 2).every(({ isClosed }) => isClosed));
  expect([silent, loggedIn, ...refused].filter(({ isClosed }) => isClosed)).toHaveLength(2);
});

test("a client that sends too many requests ahead is disconnected", async () => {
  const request = `GET /blpop/ahead/0?_token=${rest.token} HTTP/1.1\r\n\r\n`;
  const http = rest.raw(request.repeat(200));
  await eventually(() => http.isClosed);
});

test("an unfinished head or body times out", async () => {
  const [head, body] = await Promise.all([limited({ headerTimeoutMs: 1 }), limited({ bodyTimeoutMs: 1 })]);
  const silent = head.raw("GET /");
  await body.open("POST /", "Content-Length: 1\r\n\r\n").until("408 Request Timeout");
  await eventually(() => silent.isClosed);
});
