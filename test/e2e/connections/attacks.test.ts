// Tests misbehaving clients: clients that send endless input, never read, or declare oversized requests.
// After each test, the node must still serve other clients.
import { afterEach, describe, expect, test } from "bun:test";
import { connect, type Socket } from "node:net";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { info } from "../../support/cluster.ts";
import { eventually } from "../../support/eventually.ts";
import { encodeRequest } from "../../support/resp.ts";
import { type Server, startRedis, startSubject } from "../../support/servers.ts";

const MIB = 1024 * 1024;
/**
 * Upper bound on the bytes that a client can send before it is disconnected. The bound covers the kernel's
 * socket buffers at both ends, plus the input that the server discards before closing the connection.
 */
const MAX_SENT_BYTES = 24 * MIB;

describe("misbehaving clients", () => {
  const scope = fileScope();
  let server: Server;

  afterEach(async () => {
    const otherClient = await server.connect();
    await otherClient.ok("SET", "k", "v");
    expect(await otherClient.ask("GET", "k")).toBe("v");
    otherClient.close();
  });

  interface Flood {
    readonly socket: Socket;
    received: string;
    sentBytes: number;
    isClosed: boolean;
  }

  /** Sends `first`, waits for a reply, then sends `bytes` repeatedly until the connection closes. */
  function flood(port: number, first: string, bytes: Uint8Array): Flood {
    const socket = connect({ port, host: "127.0.0.1", allowHalfOpen: true });
    scope.defer(() => void socket.destroy());
    const peer: Flood = { socket, received: "", sentBytes: 0, isClosed: false };
    socket.on("data", (chunk) => (peer.received += chunk.toString()));
    socket.on("error", () => {});
    socket.on("close", () => (peer.isClosed = true));
    const send = (): void => {
      for (let more = true; more && !peer.isClosed; peer.sentBytes += bytes.length)
        more = socket.write(bytes);
    };
    socket.on("drain", send);
    socket.once("connect", () => {
      socket.write(first);
      // Wait for the reply before flooding. The flood causes a connection reset, which could discard an
      // unread reply.
      const begin = (): void => (peer.received === "" ? void setTimeout(begin, 1) : send());
      begin();
    });
    return peer;
  }

  const CLOSING_REQUESTS: readonly (readonly [what: string, first: string, expectedReply: string])[] = [
    ["a protocol error", "*1\r\nfoo\r\n", "-ERR Protocol error: expected '$', got 'f'\r\n"],
    ["QUIT", "QUIT\r\n", "+OK\r\n"],
  ];

  test.each(CLOSING_REQUESTS)(
    "a client that keeps sending after %s is disconnected",
    async (_, first, expectedReply) => {
      server = await startSubject(scope);
      const peer = flood(server.port, first, new Uint8Array(65_536));
      await eventually(() => peer.isClosed, "the connection is closed");
      expect(peer.received).toBe(expectedReply);
      expect(peer.sentBytes).toBeLessThan(MAX_SENT_BYTES);
    },
  );

  test("CLIENT KILL disconnects a client that keeps sending", async () => {
    server = await startSubject(scope);
    const operator = await server.connect();
    const peer = flood(server.port, "CLIENT ID\r\n", Buffer.from("PING\r\n".repeat(1000)));
    peer.socket.on("data", () => (peer.received = peer.received.slice(0, 20)));
    await eventually(() => peer.sentBytes > 100_000, "the client has sent 100 KB");
    await operator.must("CLIENT", "KILL", "ID", peer.received.slice(1).split("\r\n")[0]!);
    await eventually(() => peer.isClosed, "the connection is closed");
  });

  test("a protocol error reaches a client that has sent another 100 KB, as in Redis", async () => {
    server = await startSubject(scope);
    const redis = await startRedis(scope);
    const repliesFrom = async (port: number): Promise<string> => {
      const socket = connect({ port, host: "127.0.0.1" });
      scope.defer(() => void socket.destroy());
      let received = "";
      socket.on("data", (chunk) => (received += chunk.toString()));
      socket.on("error", () => {});
      const closed = new Promise((resolve) => void socket.once("close", resolve));
      socket.write(Buffer.concat([Buffer.from("PING\r\n*1\r\nfoo\r\n"), Buffer.alloc(100_000, "x")]));
      await closed;
      return received;
    };
    expect(await repliesFrom(server.port)).toBe("+PONG\r\n-ERR Protocol error: expected '$', got 'f'\r\n");
    expect(await repliesFrom(redis.port)).toBe(await repliesFrom(server.port));
  });

  test("a subscriber that does not read is disconnected at its output buffer limit", async () => {
    server = await startSubject(scope, { "client-output-buffer-limit": "pubsub 4mb 0 0" });
    const subscriber = await server.connect();
    subscriber.write(encodeRequest(["SUBSCRIBE", "c"]));
    await subscriber.read();
    subscriber.pause();
    const publisher = await server.connect();
    const message = Buffer.alloc(500, "m");
    const batch = Array.from({ length: 2000 }, () => ["PUBLISH", "c", message] as const);
    await eventually(async () => {
      await publisher.mustAll(batch);
      return (await publisher.ask("PUBLISH", "c", "x")) === 0;
    }, "the subscriber is disconnected");
    expect(Number((await info(server.port, "clients"))["connected_clients"])).toBeLessThan(4);
  });

  test("oversized requests from unauthenticated clients are rejected, as in Redis", async () => {
    server = await startSubject(scope, { requirepass: "pw" }, { password: "pw" });
    const redis = await startRedis(scope, { requirepass: "pw" }, { password: "pw" });
    const attempts = [
      "*11\r\n",
      "*2\r\n$3\r\nGET\r\n$16385\r\n",
      `*2\r\n$4\r\nAUTH\r\n$16384\r\n${"x".repeat(16_384)}\r\nQUIT\r\n`,
      "x".repeat(70_000),
    ];
    for (const attempt of attempts) {
      const received = await Promise.all(
        [server, redis].map(async ({ port }) => {
          const peer = await Client.open(port);
          scope.defer(() => peer.close());
          peer.write(attempt);
          return (await peer.untilClosed()).toString();
        }),
      );
      expect(received[0]).not.toBe("");
      expect(received[0]).toBe(received[1]!);
    }
    // Redis waits for the end of this length.
    const peer = await Client.open(server.port);
    scope.defer(() => peer.close());
    peer.write(`*1\r\n$${"1".repeat(70_000)}`);
    expect((await peer.untilClosed()).toString()).toBe("-ERR Protocol error: too big bulk count string\r\n");
  });

  test("CONFIG SET applies request size limits to existing connections, as in Redis", async () => {
    server = await startSubject(scope);
    const redis = await startRedis(scope);
    const answers = await Promise.all(
      [server, redis].map(async (each) => {
        const [operator, client, waiting] = [
          await each.connect(),
          await each.connect(),
          await each.connect(),
        ] as const;
        const pong = await client.ask("PING");
        await operator.ok("CONFIG", "SET", "proto-max-bulk-len", "1mb", "client-query-buffer-limit", "1mb");
        client.write(`*2\r\n$4\r\nECHO\r\n$${MIB + 1}\r\n`);
        const refusal = (await client.untilClosed()).toString();
        waiting.write(Buffer.concat([Buffer.from("*3\r\n"), ...Array(2).fill(bulk(MIB - 1))] as Buffer[]));
        await waiting.untilClosed();
        return [pong, refusal];
      }),
    );
    expect(answers[0]).toEqual(answers[1]!);
    expect(answers[0]![1]).toContain("invalid bulk length");
  });

  function bulk(length: number): Buffer {
    return Buffer.concat([Buffer.from(`$${length}\r\n`), Buffer.alloc(length, "x"), Buffer.from("\r\n")]);
  }
});
