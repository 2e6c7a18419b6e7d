// Tests behaviour under a low open file limit (`ulimit -n`). A node reserves some file descriptors for its
// own use, and lowers maxclients to fit into the remainder. The node can therefore still serve and save when
// idle connections reach maxclients.
import { describe, expect, test } from "bun:test";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { connect, type Socket } from "node:net";
import { BUS_OFFSET } from "../../../src/cluster/options.ts";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { createWithCli, info, nodesOf, startNodes, untilAgreed, untilOk } from "../../support/cluster.ts";
import { eventually } from "../../support/eventually.ts";
import { freePorts } from "../../support/ports.ts";
import {
  ownAllSlots,
  type Server,
  startSlotmesh,
  startRedis,
  startSubject,
  type StartOptions,
} from "../../support/servers.ts";
import { run } from "../../support/process.ts";
import { serverLines, startProxy } from "../../support/proxy/proxy.ts";
import { encodeRequest } from "../../support/resp.ts";
import { DETECTION_MS } from "../../support/timeouts.ts";

const MAX_CLIENTS_ERROR = "-ERR max number of clients + cluster connections reached\r\n";
const isLinux = process.platform === "linux";

describe.if(isLinux)("open files", () => {
  const scope = fileScope();

  interface IdleConnection {
    readonly socket: Socket;
    received: string;
    isClosed: boolean;
  }

  /**
   * Opens at least `count` connections, in batches of 50. Each connection sends `greeting`, then stays idle
   * and never closes its end.
   */
  async function openIdleConnections(port: number, count: number, greeting = ""): Promise<IdleConnection[]> {
    const open = (): Promise<IdleConnection> =>
      new Promise((resolve, reject) => {
        const socket = connect({ port, host: "127.0.0.1", allowHalfOpen: true });
        const connection: IdleConnection = { socket, received: "", isClosed: false };
        scope.defer(() => void socket.destroy());
        socket.once("error", reject);
        socket.once("connect", () => {
          socket.on("error", () => (connection.isClosed = true));
          if (greeting !== "") socket.write(greeting);
          resolve(connection);
        });
        socket.on("data", (chunk) => (connection.received += chunk.toString()));
        for (const event of ["end", "close"] as const) socket.on(event, () => (connection.isClosed = true));
      });
    const all: IdleConnection[] = [];
    while (all.length < count) all.push(...(await Promise.all(Array.from({ length: 50 }, open))));
    return all;
  }

  /** Asserts that the server still serves requests and can write dump.rdb and nodes.conf. */
  async function expectHealthy(server: Server, client: Client): Promise<void> {
    expect(await client.ask("SET", "{a}k", "v")).toBe("OK");
    expect(await client.ask("GET", "{a}k")).toBe("v");
    expect(await client.ask("SAVE")).toBe("OK");
    expect(await client.text("CLUSTER", "BUMPEPOCH")).toMatch(/^(BUMPED|STILL)/);
    expect(existsSync(join(server.dir, "dump.rdb"))).toBe(true);
    expect(server.child.isRunning).toBe(true);
  }

  async function expectRestartKeepsData(server: Server, config: readonly string[]): Promise<void> {
    server.child.kill("SIGKILL");
    await server.child.exited;
    const again = await startSubject(scope, {}, { port: server.port, dir: server.dir, config });
    const client = await again.connect();
    await eventually(
      async () => (await client.ask("GET", "{a}k")) === "v",
      "the restarted server has the saved key",
    );
    await again.stop();
  }

  test("maxclients is reduced to fit the limit and CONFIG SET cannot exceed it, as in redis-server", async () => {
    const repliesOf = async (server: Server): Promise<unknown[]> => {
      const client = await server.connect();
      return [
        await client.ask("CONFIG", "GET", "maxclients"),
        await client.ask("CONFIG", "SET", "maxclients", 225),
        await client.ask("CONFIG", "SET", "maxclients", 100),
        await client.ask("CONFIG", "SET", "maxclients", 1_000_000, "timeout", 7),
        await client.ask("CONFIG", "GET", "timeout"),
        await client.ask("CONFIG", "SET", "maxclients", 224),
        (await info(server.port, "clients"))["maxclients"],
      ];
    };
    const ours = await startSubject(scope, {}, { openFiles: 256 });
    const redis = await startRedis(scope, {}, { openFiles: 256 });
    const [found, expected] = [await repliesOf(ours), await repliesOf(redis)];
    expect(found).toEqual(expected);
    expect(found[0]).toEqual(["maxclients", "224"]);
    await ours.child.waitForOutput(/maxclients has been reduced to 224/);
  });

  test("a maxclients that fits the limit is kept, and a limit that is too low prevents startup", async () => {
    const ours = await startSlotmesh(scope, { maxclients: 300 }, { openFiles: 332 });
    const client = await ours.connect();
    expect(await client.ask("CONFIG", "GET", "maxclients")).toEqual(["maxclients", "300"]);
    expect(ours.child.output).not.toContain("reduced");
    const options: StartOptions = { openFiles: 32 };
    await expect(startSlotmesh(scope, {}, options)).rejects.toThrow(/\('ulimit -n'\) of 32 is too low/);
  });

  test("idle clients leave a cluster node enough file descriptors to handle a peer's failure", async () => {
    const config = ["cluster-enabled yes"]; // keep the long default node timeout, so that no bus link reconnects while the test counts links
    const [port = 0] = await freePorts(1);
    const limited = await startSubject(scope, {}, { port, config, openFiles: 256 });
    const others = await startNodes(scope, { ours: 2 });
    const servers = [limited, ...others];
    await createWithCli(servers, 0);
    await untilAgreed(servers.map((server) => server.port));
    await untilOk([port]);
    const operator = await limited.connect();
    await operator.ok("CONFIG", "SET", "cluster-require-full-coverage", "no");
    // Wait for exactly one bus link per peer. If two nodes connect to each other at the same time, a second
    // link exists briefly.
    const links = async (): Promise<string> => operator.text("INFO", "clients");
    await eventually(async () => (await links()).includes("cluster_connections:2\r\n"));
    const idleConnections = await openIdleConnections(port, 300);
    await eventually(
      () => idleConnections.filter(({ isClosed }) => isClosed).length >= 79,
      "the excess connections are refused",
    );
    const refused = idleConnections.filter(({ isClosed }) => isClosed);
    expect(new Set(refused.map(({ received }) => received))).toEqual(new Set([MAX_CLIENTS_ERROR]));
    expect(idleConnections.length - refused.length).toBe(224 - 2 - 1); // maxclients minus two bus links and the operator's connection
    others[0]!.child.kill("SIGKILL");
    await operator.ok("CONFIG", "SET", "cluster-node-timeout", DETECTION_MS);
    await eventually(
      async () => (await operator.text("CLUSTER", "NODES")).includes(" master,fail "),
      "the killed node is marked FAIL",
    );
    expect(await operator.ask("SAVE")).toBe("OK");
    expect(await operator.text("CLUSTER", "BUMPEPOCH")).toMatch(/^(BUMPED|STILL)/);
    expect(limited.openFileCount).toBeLessThan(250);
    for (const { socket } of idleConnections) socket.destroy();
    const isServed = async (): Promise<boolean> => (await nodesOf(port)).length === 3;
    await eventually(isServed, "new connections are accepted again");
    expect(limited.child.isRunning).toBe(true);
  });

  test("connections refused at maxclients do not keep file descriptors open", async () => {
    const config = ["cluster-enabled yes", "maxclients 100", "requirepass pw"];
    const server = await startSubject(scope, {}, { config, openFiles: 400, password: "pw" });
    const operator = await server.connect();
    const idleConnections = await openIdleConnections(server.port, 600);
    await eventually(
      () => idleConnections.filter(({ isClosed }) => isClosed).length === 501,
      "501 connections are refused",
    );
    expect(server.openFileCount).toBeLessThan(130);
    expect(await operator.text("CLUSTER", "BUMPEPOCH")).toBe("BUMPED 1");
    await operator.ok("SAVE");
    expect(server.child.isRunning).toBe(true);
  });

  test("clients that keep their socket open after QUIT or a protocol error use few file descriptors, briefly", async () => {
    const config = ["cluster-enabled yes"];
    const server = await startSlotmesh(scope, {}, { config, openFiles: 256 });
    await ownAllSlots(server);
    const operator = await server.connect();
    for (let round = 0; round < 3; round++) {
      const quitters = await openIdleConnections(
        server.port,
        150,
        round === 1 ? "*1\r\nfoo\r\n" : "QUIT\r\n",
      );
      await eventually(
        () => quitters.every(({ isClosed }) => isClosed),
        "the server has closed all the connections",
      );
      expect(
        quitters.filter(({ received }) => /^(\+OK|-ERR Protocol)/.test(received)).length,
      ).toBeGreaterThan(100);
      await eventually(() => server.openFileCount < 120, 4000, "fewer than 120 files are open");
      await expectHealthy(server, operator);
    }
    await expectRestartKeepsData(server, config);
  });

  test("the number of unknown peers on the cluster bus is limited, and real nodes can still connect", async () => {
    const [port = 0, other = 0] = await freePorts(2);
    const config = ["cluster-enabled yes", "cluster-node-timeout 5000"];
    const server = await startSlotmesh(scope, {}, { port, config, openFiles: 256 });
    const peer = await startSlotmesh(scope, {}, { port: other, config });
    await ownAllSlots(server);
    const operator = await server.connect();
    const clients = await openIdleConnections(port, 300);
    const unknownPeers = await openIdleConnections(port + BUS_OFFSET, 1000);
    await eventually(
      () => unknownPeers.filter(({ isClosed }) => isClosed).length > 950,
      "most bus connections are closed",
    );
    expect(server.openFileCount).toBeLessThan(252);
    await operator.ok("CLUSTER", "MEET", "127.0.0.1", peer.port);
    await eventually(
      async () =>
        (await nodesOf(peer.port)).filter(({ linkState }) => linkState === "connected").length === 2,
      "the two nodes are connected",
    );
    await expectHealthy(server, operator);
    for (const { socket } of [...clients, ...unknownPeers]) socket.destroy();
    await expectRestartKeepsData(server, config);
  });

  test.if(Bun.which("prlimit") !== null)("a temporary lack of file descriptors fails only SAVE", async () => {
    const server = await startSubject(scope, { "cluster-enabled": "no" });
    const client = await server.connect();
    const allow = (count: number): Promise<unknown> =>
      run(["prlimit", "--pid", String(server.child.pid), `--nofile=${count}:1000`]);
    expect(await client.text("PING")).toBe("PONG"); // accepting the connection needs a descriptor too
    await allow(8);
    expect(await client.ask("SET", "{a}k", "v")).toBe("OK");
    expect(await client.ask("SAVE")).toBe("-ERR");
    expect(await client.text("PING")).toBe("PONG");
    await allow(1000);
    expect(await client.ask("SAVE")).toBe("OK");
    expect(server.child.isRunning).toBe(true);
  });

  test("a proxy reserves enough file descriptors to reconnect to a restarted shard", async () => {
    const shard = await startRedis(scope);
    const proxy = await startProxy(scope, { servers: serverLines([shard]) }, { openFiles: 256 });
    const [client, waiter] = await Promise.all([proxy.connect(), proxy.connect()]);
    await client.ok("SET", "key", 1);
    const idleConnections = await openIdleConnections(proxy.port, 300);
    await eventually(
      () => idleConnections.filter(({ isClosed }) => isClosed).length > 150,
      "clients above half of the open file limit are refused",
    );
    const refused = idleConnections.filter(({ isClosed }) => isClosed);
    expect(new Set(refused.map(({ received }) => received))).toEqual(
      new Set(["-ERR max number of clients reached\r\n"]),
    );
    // Each blocked client needs its own connection to the shard.
    waiter.write(encodeRequest(["BLPOP", "list", "0"]));
    const direct = await shard.connect();
    await eventually(
      async () => (await direct.text("CLIENT", "LIST")).includes("cmd=blpop"),
      "the first BLPOP reaches the shard",
    );
    expect(await client.ask("BLPOP", "list", 1)).toBe("-ERR max number of clients reached");
    await shard.stop("SIGKILL");
    await startRedis(scope, {}, { port: shard.port });
    const isReached = async (): Promise<boolean> => (await client.ask("GET", "key")) === null;
    await eventually(isReached, "the shard replies again");
  });

  test("an unknown peer that declares a huge bus packet is disconnected", async () => {
    const [port = 0] = await freePorts(1);
    const server = await startSlotmesh(scope, {}, { port, config: ["cluster-enabled yes"] });
    const [unknownPeer] = await openIdleConnections(port + BUS_OFFSET, 1);
    const head = Buffer.alloc(400_000);
    head.write("RCmb");
    head.writeUInt32BE(1 << 29, 4);
    unknownPeer!.socket.write(head);
    await eventually(() => unknownPeer!.isClosed, "the connection is closed");
    const client = await server.connect();
    client.write(encodeRequest(["PING"]));
    expect((await client.read()).raw.toString()).toBe("+PONG\r\n");
  });
});
