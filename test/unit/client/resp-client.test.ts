// Tests the outbound RESP client and its promise interface against a scripted server.
import { ConnectionError, errorReplyOf, ignoreErrorReply } from "../../../src/client/errors.ts";
import { expect, spyOn, test } from "bun:test";
import { CommandLink, withLinks } from "../../../src/client/command-link.ts";
import {
  type ClientOptions,
  type Failure,
  RespClient,
  type Target,
} from "../../../src/client/resp-client.ts";
import { configure } from "../../../src/config/start.ts";
import { SourceMaster } from "../../../src/copy/source/source-master.ts";
import type { CopiedShard } from "../../../src/copy/deployment.ts";
import * as clock from "../../../src/io/clock.ts";
import { NO_PASSWORD } from "../../../src/resp/errors.ts";
import type { ReplyValue } from "../../../src/resp/reply-reader.ts";
import { Log } from "../../../src/io/serving/log.ts";
import { NodeTls } from "../../../src/server/connections/tls.ts";
import { PeerLink } from "../../../src/server/migration/peer-link.ts";
import { fileScope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import { freePort } from "../../support/ports.ts";
import { startScriptedServer } from "../../support/connections/scripted-server.ts";

const scope = fileScope();

function open(target: Target, options: Partial<ClientOptions<ReplyValue>> = {}) {
  const events: unknown[] = [];
  const ended = Promise.withResolvers<Failure>();
  const client = new RespClient(target, {
    read: (reader) => reader.next(),
    connectTimeoutMs: 5000,
    connected: () => events.push("connected"),
    onReply: (reply) => events.push(["unrequested", reply]),
    closed(failure) {
      events.push(failure.kind);
      ended.resolve(failure);
    },
    ...options,
  });
  scope.defer(() => client.close());
  return { client, events, failure: ended.promise };
}

test("requests wait for AUTH, replies are matched in order, and further replies go to onReply", async () => {
  const server = startScriptedServer(scope, (chunk) =>
    chunk.includes("AUTH") ? "+OK\r\n" : chunk.includes("second") ? ":1\r\n:2\r\n:3\r\n" : "",
  );
  const { client, events } = open({ ...server, username: "u", password: "p" });
  for (const name of ["first", "second"]) client.ask([name], (reply) => events.push([name, reply]));
  await eventually(() => events.length === 4);
  expect(events).toEqual(["connected", ["first", 1], ["second", 2], ["unrequested", 3]]);
  expect(server.received).toStartWith("*3\r\n$4\r\nAUTH\r\n$1\r\nu\r\n$1\r\np\r\n");
});

test.each([
  ["auth", "WRONGPASS no", "-WRONGPASS no\r\n"],
  ["auth", NO_PASSWORD.message, `-${NO_PASSWORD.message}\r\n`],
  ["protocol", 'reply is not valid RESP2: "HTTP/1.1 400"', "HTTP/1.1 400\r\n"],
  ["closed", "the connection was closed", null],
  ["timeout", "no answer", ""],
] as const)(
  "a failed AUTH (%s: %s) is reported once, and no request is sent",
  async (kind, reason, reply) => {
    const server = startScriptedServer(scope, () => reply);
    const { client, events, failure } = open(
      { ...server, password: "p" },
      reply === "" ? { authTimeoutMs: 20 } : {},
    );
    client.ask(
      ["PING"],
      (value) => events.push(value),
      () => events.push("PING failed"),
    );
    expect(await failure).toEqual({ kind, reason });
    await eventually(() => server.acceptedCount === 1 && server.openCount === 0);
    expect(events).toEqual(["PING failed", kind]);
    expect(server.received).not.toContain("PING");
  },
);

test("with isAuthOptional, a server without a password is accepted", async () => {
  const server = startScriptedServer(scope, () => `-${NO_PASSWORD.message}\r\n`);
  const { events } = open({ ...server, password: "p" }, { isAuthOptional: true });
  await eventually(() => events.length > 0);
  expect(events).toEqual(["connected"]);
});

test("a client that is closed while connecting sends nothing and calls nothing", async () => {
  const server = startScriptedServer(scope, () => "");
  const { client, events } = open(server);
  client.request("PING");
  client.close();
  await eventually(() => server.acceptedCount === 1 && server.openCount === 0);
  expect([events, server.received]).toEqual([[], ""]);
});

test("a reply timeout closes a link", async () => {
  const link = await CommandLink.open(
    startScriptedServer(scope, () => ""),
    5000,
    20,
  );
  expect(await link.ask("PING").catch((error: unknown) => error)).toBeInstanceOf(ConnectionError);
  expect(link.isClosed).toBe(true);
});

/** Runs `use` with manual timers. `elapse` runs the timers that become due. */
async function withManualTimers(use: (elapse: (ms: number) => void) => Promise<void>): Promise<void> {
  const timers = new Set<{ leftMs: number; run(): void }>();
  const after = spyOn(clock, "after").mockImplementation((leftMs, run) => {
    const timer = { leftMs, run };
    timers.add(timer);
    return { stop: () => void timers.delete(timer) };
  });
  await use((ms) => {
    for (const timer of timers) if ((timer.leftMs -= ms) <= 0 && timers.delete(timer)) timer.run();
  }).finally(() => after.mockRestore());
}

test("the reply timeout of a queued request starts when the request before it is answered", async () => {
  const server = startScriptedServer(scope, (chunk) => (chunk.includes("release") ? "+OK\r\n" : ""));
  const { client, events } = open(server, { replyTimeoutMs: 100 });
  await eventually(() => events.pop() === "connected");
  await withManualTimers(async (elapse) => {
    for (const name of ["a", "b", "c"]) client.ask([name], () => events.push(name));
    for (const count of [1, 2]) {
      elapse(99);
      client.request("release");
      await eventually(() => events.length === count);
    }
    elapse(99);
    client.ask(["d"], () => events.push("d")); // a later request does not extend the time
    expect(events).toEqual(["a", "b"]);
    elapse(1);
    expect(events).toEqual(["a", "b", "timeout"]);
  });
});

test("a busy source master may delay AUTH as long as any other request", async () => {
  const server = startScriptedServer(scope, () => "");
  const master = new SourceMaster({ target: { ...server, password: "p" } } as unknown as CopiedShard);
  scope.defer(() => master.close());
  await withManualTimers((elapse) =>
    master.query(async (link) => {
      await eventually(() => server.received.includes("AUTH"));
      elapse(119_999);
      expect(link.isClosed).toBe(false);
      elapse(1);
      expect(link.isClosed).toBe(true);
    }),
  );
});

test("withLinks closes the other links if one connection is refused", async () => {
  const server = startScriptedServer(scope, () => "");
  const openings = [server, { ...server, port: await freePort() }].map((target) =>
    CommandLink.open(target, 5000),
  );
  expect(await withLinks(openings, async () => {}).catch((error: unknown) => error)).toMatchObject({
    cause: { code: "ECONNREFUSED" },
  });
  expect((await openings[0]!).isClosed).toBe(true);
});

test("a peer link sends the bytes of a masterauth that is not ASCII", async () => {
  const server = startScriptedServer(scope, () => "-WRONGPASS no\r\n");
  const config = configure(["--masterauth", "gr\xc3\xbcn"]);
  const { promise, resolve } = Promise.withResolvers<string>();
  const tls = new NodeTls(config, new Log(undefined, Date.now));
  const link = new PeerLink({ config, tls }, { ip: server.host, port: server.port }, 5000, {
    connected() {},
    onLine() {},
    closed: resolve,
  });
  expect(await promise).toBe("authentication with masterauth failed: WRONGPASS no");
  expect(link.isClosed).toBe(true);
  expect(server.received).toBe("*2\r\n$4\r\nAUTH\r\n$5\r\ngr\xc3\xbcn\r\n");
});

test("a pipeline returns bytes and error values, and passes push messages on", async () => {
  const replies = "$2\r\n\r\n\r\n>1\r\n+push\r\n-ERR a\x1b\r\n%1\r\n:1\r\n_\r\n";
  const server = startScriptedServer(scope, () => replies);
  const link = new CommandLink(server, 5000);
  scope.defer(() => link.close());
  const pushes: unknown[] = [];
  link.onPush = (message) => pushes.push(message);
  const [bytes, error, map] = await link.pipeline([["GET", "a"], ["X"], ["Y"]]);
  expect([bytes, map, pushes]).toEqual([Uint8Array.of(13, 10), [1, null], [["push"]]]);
  expect(() => link.checked("X", error)).toThrow(`${link.address} rejected X: ERR a\\x1b`);
});

test("a rejected login is an error reply to `opened`, but not to the requests that waited", async () => {
  const server = startScriptedServer(scope, () => "-WRONGPASS no\r\n");
  const link = new CommandLink({ ...server, password: "secret" }, 5000);
  await expect(link.ask("INFO").catch(ignoreErrorReply)).rejects.toBeInstanceOf(ConnectionError);
  expect(await link.opened.catch(errorReplyOf)).toBe("WRONGPASS no");
});

test("an error names the request, but not the argument of AUTH", async () => {
  const link = new CommandLink(
    startScriptedServer(scope, () => "-ERR no\r\n"),
    5000,
  );
  scope.defer(() => link.close());
  await expect(link.ask("CONFIG", "GET", "x")).rejects.toThrow("rejected CONFIG GET: ERR no");
  await expect(link.ask("AUTH", "secret")).rejects.toThrow("rejected AUTH: ERR no");
});
