// Tests the limits on client resources: output buffers, connections and memory. A client that exceeds a limit
// must not affect other clients.
import { describe, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { info, untilReplicating } from "../../support/cluster.ts";
import { eventually } from "../../support/eventually.ts";
import { variants } from "../../support/repetitions.ts";
import { encodeRequest } from "../../support/resp.ts";
import { SOCKET_RUNTIMES } from "../../support/install/runtimes.ts";
import {
  type Flags,
  type Server,
  type StartOptions,
  startRedis7,
  startSubject,
} from "../../support/servers.ts";

const MIB = 1024 * 1024;

const scope = fileScope();

describe.each(variants(SOCKET_RUNTIMES, 0))("limits under %s", (runtime) => {
  const start = (flags: Flags = {}, options: StartOptions = {}): Promise<Server> =>
    startSubject(scope, flags, { ...options, runtime });
  let shared: Promise<Server> | undefined;
  /** One server for all tests that need no directive. */
  const startShared = (): Promise<Server> => (shared ??= start());

  test("a client that does not read is disconnected at client-output-buffer-limit", async () => {
    const server = await start({ "client-output-buffer-limit": "normal 8mb 0 0" });
    const witness = await server.connect();
    await witness.ok("SET", "big", Buffer.alloc(MIB, "x"));
    const nonReader = await server.connect();
    nonReader.pause();
    nonReader.write(Buffer.concat(Array.from({ length: 200 }, () => encodeRequest(["GET", "big"]))));
    await eventually(
      async () => (await info(server.port, "clients"))["connected_clients"] === "2",
      "only the witness and the INFO client are connected",
    );
    expect(await witness.ask("PING")).toBe("PONG");
    nonReader.resume();
    await nonReader.untilClosed();
  });

  test("a reply larger than the output buffer limit is not sent, even to a fast reader", async () => {
    const server = await start({ "client-output-buffer-limit": "normal 100000 0 0" });
    const [client, requester] = await Promise.all([server.connect(), server.connect()]);
    await client.ok("SET", "big", Buffer.alloc(99_000, "x"));
    expect((await client.reply("GET", "big")).raw.length).toBeGreaterThan(99_000);
    expect(await client.ask("APPEND", "big", "x".repeat(51_000))).toBe(150_000);
    const before = requester.received.length;
    requester.write(encodeRequest(["GET", "big"]));
    expect((await requester.untilClosed()).length).toBe(before);
  });

  test("a slow reader receives all its replies", async () => {
    const server = await startShared();
    const client = await server.connect();
    await client.ok("SET", "big", Buffer.alloc(MIB, "x"));
    const witness = await server.connect();
    client.pause();
    const requests = 60;
    client.write(Buffer.concat(Array.from({ length: requests }, () => encodeRequest(["GET", "big"]))));
    for (let i = 0; i < 50; i++) expect(await witness.ask("PING")).toBe("PONG");
    client.resume();
    for (let i = 0; i < requests; i++) {
      const { value } = await client.read();
      if (value.kind !== "bulk" || value.bytes.length !== MIB)
        throw new Error(`reply ${i} is not the stored value`);
    }
    expect(await client.ask("PING")).toBe("PONG");
  });

  test("a large reply is delivered in full when QUIT follows it", async () => {
    const server = await startShared();
    const client = await server.connect();
    await client.ok("SET", "big", Buffer.alloc(16 * MIB, "x"));
    client.write(Buffer.concat([encodeRequest(["GET", "big"]), encodeRequest(["QUIT"])]));
    const { value } = await client.read();
    expect(value.kind === "bulk" && value.bytes.length).toBe(16 * MIB);
    expect((await client.read()).raw.toString()).toBe("+OK\r\n");
    await client.untilClosed();
  });

  test("a killed client still receives the replies that were already sent", async () => {
    const server = await startShared();
    const witness = await server.connect();
    await witness.ok("SET", "big", Buffer.alloc(100_000, "x"));
    const victim = await Client.open(server.port);
    const id = String(await victim.ask("CLIENT", "ID"));
    victim.pause();
    victim.write(encodeRequest(["GET", "big"]));
    await eventually(
      async () => (await witness.text("CLIENT", "LIST", "ID", id)).includes("cmd=get"),
      "the victim's GET has run",
    );
    expect(await witness.ask("CLIENT", "KILL", "ID", id)).toBe(1);
    victim.resume();
    expect((await victim.read()).raw.length).toBeGreaterThan(100_000);
    await victim.untilClosed();
  });

  test("a client that half-closes its connection still receives its replies", async () => {
    const server = await startShared();
    const witness = await server.connect();
    await witness.ok("SET", "big", Buffer.alloc(MIB, "x"));
    const client = await Client.open(server.port);
    client.write(encodeRequest(["GET", "big"]));
    client.finish();
    const first = await client.read();
    expect(first.raw.length).toBeGreaterThan(MIB);
    await client.untilClosed();
  });

  test("maxmemory-clients evicts the largest client that has not set CLIENT NO-EVICT", async () => {
    const server = await start({ "maxmemory-clients": "8mb" });
    const witness = await server.connect();
    const clients = await Promise.all(["small", "spared", "large"].map(() => server.connect()));
    const [small, noEvict, large] = clients as [Client, Client, Client];
    await noEvict.ok("CLIENT", "NO-EVICT", "on");
    /** Sends an ECHO request without its last byte and CRLF, so that it stays in the query buffer. */
    const sendPartialRequest = (client: Client, bytes: number): void =>
      client.write(
        Buffer.concat([Buffer.from(`*2\r\n$4\r\nECHO\r\n$${bytes + 1}\r\n`), Buffer.alloc(bytes, "x")]),
      );
    sendPartialRequest(small, MIB);
    sendPartialRequest(noEvict, 5 * MIB);
    await eventually(
      async () => Number((await info(server.port, "memory"))["mem_clients_normal"]) > 6 * MIB,
      "the server has buffered both requests",
    );
    sendPartialRequest(large, 4 * MIB);
    await large.untilClosed();
    for (const client of [small, noEvict]) {
      client.write(Buffer.from("y\r\n"));
      expect((await client.read()).value.kind).toBe("bulk");
    }
    expect((await info(server.port, "stats"))["evicted_clients"]).not.toBe("0");
    expect(await witness.ask("PING")).toBe("PONG");
  });

  test("a connection above maxclients is refused with an error", async () => {
    const server = await start({ maxclients: 10, "cluster-enabled": "no" });
    const first = await server.connect();
    await eventually(
      async () => (await first.text("INFO", "clients")).includes("\nconnected_clients:1\r"),
      "the connection that checked for readiness has closed",
    );
    const clients = [first, ...(await Promise.all(Array.from({ length: 9 }, () => server.connect())))];
    for (const client of clients) expect(await client.ask("PING")).toBe("PONG");
    const next = await Client.open(server.port);
    expect((await next.untilClosed()).toString()).toBe("-ERR max number of clients reached\r\n");
    clients[0]?.close();
    const canConnect = async (): Promise<boolean> => {
      const again = await Client.open(server.port);
      const pong = await again.ask("PING").catch(() => undefined);
      again.close();
      return pong === "PONG";
    };
    await eventually(canConnect, "a new connection is accepted");
  });

  test("maxmemory rejects writes with -OOM, while reads and deletes still work", async () => {
    const server = await start({ maxmemory: "48mb", "maxmemory-policy": "noeviction" });
    const client = await server.connect();
    let refusal: unknown;
    for (let i = 0; i < 200 && refusal === undefined; i++) {
      const reply = await client.ask("SET", `key:${i}`, Buffer.alloc(MIB, "x"));
      if (reply !== "OK") refusal = reply;
    }
    expect(refusal).toBe("-OOM command not allowed when used memory > 'maxmemory'.");
    expect(await client.ask("STRLEN", "key:0")).toBe(MIB);
    for (let i = 0; i < 20; i++) expect(await client.ask("DEL", `key:${i}`)).toBe(1);
    await client.ok("SET", "small", "again");
  });

  test("a replica does not apply client size limits to its master", async () => {
    const master = await startRedis7(scope, { "repl-diskless-sync-delay": 0 });
    const limits = { "proto-max-bulk-len": "1mb", "client-query-buffer-limit": "1mb" };
    const config = ["cluster-enabled no", `replicaof 127.0.0.1 ${master.port}`];
    const replica = await start(limits, { config });
    await untilReplicating([replica.port]);
    const [writer, reader] = [await master.connect(), await replica.connect()];
    await reader.ok("CONFIG", "SET", "client-query-buffer-limit", "2mb", "proto-max-bulk-len", "2mb");
    await writer.ok("SET", "big", Buffer.alloc(5 * MIB, "x"));
    await eventually(
      async () => (await reader.ask("STRLEN", "big")) === 5 * MIB,
      "the replica has the value",
    );
    expect((await info(replica.port, "replication"))["master_link_status"]).toBe("up");
    expect((await info(master.port, "stats"))["sync_full"]).toBe("1");
  });

  test("200 simultaneous connections are all served", async () => {
    const server = await startShared();
    const clients = await Promise.all(Array.from({ length: 200 }, () => server.connect()));
    const replies = await Promise.all(clients.map((client, i) => client.ask("ECHO", i)));
    expect(replies).toEqual(clients.map((_, i) => String(i)));
  });
});
