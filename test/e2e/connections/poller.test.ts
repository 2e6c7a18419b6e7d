// Tests that a server behaves the same whether the poller or the runtime reads its sockets.
import { describe, expect, test } from "bun:test";
import { join } from "node:path";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { attachReplica, untilCaughtUp } from "../../support/replication/replication.ts";
import { encodeRequest } from "../../support/resp.ts";
import { startSlotmesh } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();

const info = async (client: Client, field: string) =>
  Number(new RegExp(`^${field}:(\\d+)`, "m").exec(await client.text("INFO"))?.[1]);

const startIn = (mode: string, flags = {}) =>
  startSlotmesh(
    scope,
    { "cluster-enabled": "no", ...flags },
    { runtime: "bun", env: { SLOTMESH_POLLER: mode } },
  );

describe.each(process.platform === "linux" ? ["always", "never"] : ["never"])(
  "SLOTMESH_POLLER=%s",
  (mode) => {
    const path = join(tempDir(scope), "s.sock");
    let started: ReturnType<typeof startIn> | undefined;
    const server = () =>
      (started ??= startIn(mode, { unixsocket: path, appendonly: "yes", appendfsync: "always" }));

    /** The poller adopts a socket after its first request. */
    async function connect(options = {}) {
      const client = await (await server()).connect(options);
      expect(await client.ask("PING")).toBe("PONG");
      return client;
    }

    test("INFO counts the polled sockets, and a closed socket no longer counts", async () => {
      const [client, closed, killed] = [await connect(), await connect(), await connect()];
      const untilPolled = (count: number) =>
        eventually(async () => (await info(client, "polled_sockets")) === (mode === "always" ? count : 0));
      await untilPolled(3);
      closed.close();
      expect(await client.ask("CLIENT", "KILL", "ID", Number(await killed.ask("CLIENT", "ID")))).toBe(1);
      await untilPolled(1);
    });

    test("pipelined values of every size arrive whole, also on a replica", async () => {
      const client = await connect();
      const replica = await startIn(mode);
      const replicaClient = await attachReplica(replica, await server());
      const values = [1, 4096, 16_383, 70_000, 5, 262_144, 3_000_000, 9].map((n) =>
        `<${n}>`.repeat(n).slice(0, n),
      );
      await client.mustAll(values.map((value, i) => ["SET", `size:${i}`, value]));
      await untilCaughtUp(client, replicaClient);
      for (const reader of [client, replicaClient])
        for (const [i, value] of values.entries()) expect(await reader.ask("GET", `size:${i}`)).toBe(value);
      await replica.stop();
    });

    test("the input of a blocked client survives the requests of other clients", async () => {
      const [blocked, other] = [await connect(), await connect()];
      blocked.write(encodeRequest(["BLPOP", "queue", 0]));
      await eventually(async () => (await info(other, "blocked_clients")) === 1);
      blocked.write(encodeRequest(["ECHO", "mine"]));
      await other.must("ECHO", "overwrites the shared buffer");
      await other.must("RPUSH", "queue", "job");
      expect(String((await blocked.read()).raw)).toEndWith("job\r\n");
      expect(String((await blocked.read()).raw)).toBe("$4\r\nmine\r\n");
    });

    test("a large reply keeps its place in a pipeline, and CLIENT REPLY suppresses it", async () => {
      const client = await connect();
      const value = "0123456789".repeat(5000);
      await client.ok("SET", "large", value);
      client.write("CLIENT REPLY SKIP\r\nGET large\r\nGET large\r\nPING\r\nGET large\r\nDEL large\r\n");
      const bulk = `$50000\r\n${value}\r\n`;
      for (const expected of [bulk, "+PONG\r\n", bulk, ":1\r\n"])
        expect(String((await client.read()).raw)).toBe(expected);
    });

    test("requests that arrive together get their own replies, even if one closes another client", async () => {
      const [killer, victim] = [await connect(), await connect()];
      const others = await Promise.all(Array.from({ length: 70 }, () => connect()));
      const victimId = Number(await victim.ask("CLIENT", "ID"));
      const { child } = await server();
      child.kill("SIGSTOP");
      await killer.writeSplit(encodeRequest(["CLIENT", "KILL", "ID", victimId]), []);
      await victim.writeSplit(Buffer.from("ECHO victim\r\n"), []);
      // The second request of each client is incomplete.
      for (const [i, other] of others.entries())
        await other.writeSplit(Buffer.from(`ECHO ${100 + i}\r\n*2\r\n$4\r\nECHO\r\n$4\r\n${100 + i}`), []);
      child.kill("SIGCONT");
      expect(String((await killer.read()).raw)).toBe(":1\r\n");
      for (const [i, other] of others.entries()) {
        expect(String((await other.read()).raw)).toBe(`$3\r\n${100 + i}\r\n`);
        other.write("!\r\n");
        expect(String((await other.read()).raw)).toBe(`$4\r\n${100 + i}!\r\n`);
        other.close();
      }
    });

    test("a subscriber that half-closes gets every message that PUBLISH has counted", async () => {
      const [publisher, subscriber] = [await connect(), await connect()];
      await subscriber.must("SUBSCRIBE", "news");
      await publisher.must("PING");
      const { child } = await server();
      child.kill("SIGSTOP");
      await publisher.writeSplit(encodeRequest(["PUBLISH", "news", "last"]), []);
      subscriber.finish();
      await new Promise(setImmediate);
      child.kill("SIGCONT");
      const isCounted = String((await publisher.read()).raw) === ":1\r\n";
      await subscriber.untilClosed();
      expect(String(subscriber.received).endsWith("last\r\n")).toBe(isCounted);
    });

    test("timers run", async () => {
      expect(await (await connect()).ask("BLPOP", "empty", "0.01")).toBeNull();
    });

    describe.each([
      ["TCP", {}],
      ["a Unix socket", { path }],
    ])("over %s", (name, options) => {
      test("a client that shuts down its sending side gets all replies", async () => {
        const client = await connect(options);
        client.write("PING\r\n".repeat(20_000));
        client.finish();
        await client.untilClosed();
        expect(String(client.received)).toBe("+PONG\r\n".repeat(20_001));
      });

      test("all requests of a client that closes while the server is stopped still run", async () => {
        const [client, other] = [await connect(options), await connect()];
        const { child } = await server();
        child.kill("SIGSTOP");
        client.write(`CLIENT REPLY OFF\r\n${`INCR "${name}"\r\n`.repeat(2500)}`);
        await new Promise(setImmediate);
        client.close();
        child.kill("SIGCONT");
        await eventually(async () => (await other.ask("GET", name)) === "2500");
      });
    });

    test("SIGTERM stops the server", async () => {
      await connect();
      expect((await (await server()).child.stop("SIGTERM")).code).toBe(0);
    });
  },
);

test("an invalid SLOTMESH_POLLER stops the start", async () => {
  await expect(startIn("yes")).rejects.toThrow('SLOTMESH_POLLER must be auto, always or never, not "yes"');
});
