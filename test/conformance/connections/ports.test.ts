// Compares client listeners with redis-server's: Unix sockets, tcp-backlog, and changing `port` and `bind`
// with CONFIG SET.
import { describe, expect, test } from "bun:test";
import { existsSync, statSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { freePort } from "../../support/ports.ts";
import { run } from "../../support/process.ts";
import { TESTED_RUNTIME } from "../../support/install/runtimes.ts";
import { type Flags, MAIN, type Server, startSlotmesh, startRedis } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();

const both = (flags: Flags = {}): Promise<readonly [Server, Server]> =>
  Promise.all([startRedis(scope, flags), startSlotmesh(scope, { "cluster-enabled": "no", ...flags })]);

/** Runs `dialogue` against both servers, asserts that the results are equal, and returns the result. */
async function same<T>(servers: readonly Server[], dialogue: (server: Server) => Promise<T>): Promise<T> {
  const [wanted, got] = await Promise.all(servers.map(dialogue));
  expect(got).toEqual(wanted);
  return got!;
}

/** Opens a listener and returns its port, so that binding to that port fails. */
async function takenPort(): Promise<number> {
  const other = createServer();
  await new Promise<void>((resolve) => other.listen(0, "127.0.0.1", resolve));
  scope.defer(() => void other.close());
  return (other.address() as { port: number }).port;
}

describe("a Unix socket", () => {
  test("serves clients, appears in CLIENT LIST and MONITOR, and is removed on shutdown", async () => {
    const servers = await both({
      unixsocket: "./a b.sock",
      unixsocketperm: "700",
      "protected-mode": "yes",
      "enable-debug-command": "local",
    });
    await same(servers, async (server) => {
      const path = join(server.dir, "a b.sock");
      const client = await server.connect({ path });
      const monitor = await server.connect({ path });
      await monitor.ok("MONITOR");
      const results = [
        await client.ask("DEBUG", "SLEEP", "0"),
        await client.ask("CLIENT", "KILL", "ADDR", "./a b.sock:1"),
        (await client.ask("ECHO", "x")) === "x" && (await monitor.read()).raw.toString().replace(/^\S+/, ""),
        (await client.text("CLIENT", "LIST")).match(/ (l?addr|flags)=(.*?)(?= \w+=)/g),
        await client.ask("SET", "k", "x".repeat(1_000_000)),
        await client.ask("GET", "k"),
        await client.ask("CONFIG", "GET", "unixsocketperm"),
        await client.ask("CONFIG", "SET", "unixsocket", "other"),
        await client.ask("CONFIG", "SET", "unixsocketperm", "777"),
        statSync(path).mode.toString(8),
      ];
      // A killed server leaves its socket file behind. That file must not prevent the next server from
      // starting.
      await server.stop("SIGKILL");
      return [...results, existsSync(path)];
    });
    const again = await startSlotmesh(
      scope,
      { "cluster-enabled": "no", unixsocket: "a b.sock" },
      { dir: servers[1].dir },
    );
    const path = join(again.dir, "a b.sock");
    expect(await (await again.connect({ path })).ask("PING")).toBe("PONG");
    await again.stop();
    expect(existsSync(path)).toBe(false);
  });

  test("keeps serving when port 0 disables TCP", async () => {
    await same(await both({ unixsocket: "s" }), async (server) => {
      const client = await server.connect({ path: join(server.dir, "s") });
      const results = [
        await client.ask("CONFIG", "SET", "port", "0"),
        await client.ask("CONFIG", "GET", "port"),
      ];
      const refused = await server.connect().then(
        () => false,
        () => true,
      );
      return [...results, refused, await client.ask("CONFIG", "SET", "bind", "", "port", "1")];
    });
  });

  test("does not replace a regular file", async () => {
    const dir = tempDir(scope);
    writeFileSync(join(dir, "precious"), "data");
    const flags = ["--dir", dir, "--unixsocket", "precious", "--port", String(await freePort())];
    const { code, output } = await run([
      process.execPath,
      MAIN,
      "server",
      "--cluster-enabled",
      "no",
      ...flags,
    ]);
    expect(code).toBe(1);
    expect(output).toContain("precious: The path exists and is not a socket");
    expect(statSync(join(dir, "precious")).size).toBe(4);
  });

  test("cannot be taken over from a running node", async () => {
    const first = await startSlotmesh(scope, { "cluster-enabled": "no", unixsocket: "s" });
    const path = join(first.dir, "s");
    const flags = ["--cluster-enabled", "no", "--port", "0", "--unixsocket", path];
    const result = await run([process.execPath, MAIN, "server", ...flags], { cwd: tempDir(scope) });
    expect(result).toMatchObject({
      code: 1,
      output: `slotmesh: Failed opening Unix socket ${path}: the socket is in use by another process\n`,
    });
    expect(await (await first.connect({ path })).ask("PING")).toBe("PONG");
  });
});

/** Under Deno, slotmesh reserves 96 more descriptors than Redis, and suggests a lower `maxclients`. */
function withRedisReserve(server: Server, reply: unknown) {
  const extra = TESTED_RUNTIME === "deno" && server.name === "slotmesh" ? 96 : 0;
  return String(reply).replace(/\d+$/, (count) => String(Number(count) + extra));
}

test("CONFIG SET changes port and bind, and rolls back completely on failure", async () => {
  const taken = await takenPort();
  await same(await both(), async (server) => {
    const client = await server.connect();
    const [first, second] = [await freePort(), await freePort()];
    const set = (...pairs: string[]): Promise<unknown> => client.ask("CONFIG", "SET", ...pairs);
    const reaches = async (port: number, host = "127.0.0.1"): Promise<boolean> => {
      const opened = await Client.open(port, { host }).catch(() => undefined);
      opened?.close();
      return opened !== undefined;
    };
    return [
      await set("port", String(first)),
      [await reaches(first), await reaches(server.port)],
      await set("port", String(taken)),
      await set("hz", "17", "port", String(taken)),
      await client.ask("CONFIG", "GET", "hz"),
      [
        await reaches(first),
        String((await client.ask("CONFIG", "GET", "port")) as unknown) === `port,${first}`,
      ],
      await set("bind", "192.0.2.1"),
      await set("bind", "127.0.0.1 192.0.2.1"),
      [await reaches(first), await client.ask("CONFIG", "GET", "bind")],
      await set("bind", "127.0.0.2 -192.0.2.1"),
      [await reaches(first), await reaches(first, "127.0.0.2"), await client.ask("CONFIG", "GET", "bind")],
      withRedisReserve(
        server,
        await set("bind", "127.0.0.1", "port", String(second), "maxclients", "2000000"),
      ),
      [await reaches(first, "127.0.0.2"), await reaches(second)],
      await set("bind", "127.0.0.1", "port", String(second)),
      [await reaches(first, "127.0.0.2"), await reaches(second)],
      await set("port", "65536"),
      await set("port", "x", "bind", "127.0.0.1"),
    ];
  });
});

test.skipIf(Bun.which("ss") === null)("tcp-backlog sets the length of the accept queue", async () => {
  const backlog = await same(await both({ "tcp-backlog": 33 }), async (server) => {
    const { output } = await run(["ss", "-ltnH", `sport = :${server.port}`]);
    return output.split(/\s+/)[2];
  });
  expect(backlog).toBe("33");
});

test("changing the port in cluster mode keeps the bus port, and peers learn the new client port", async () => {
  const [peer, node] = await Promise.all([
    startRedis(scope, { "cluster-enabled": "yes" }),
    startSlotmesh(scope),
  ]);
  const [peerClient, nodeClient] = [await peer.connect(), await node.connect()];
  await nodeClient.ok("CLUSTER", "MEET", "127.0.0.1", peer.port);
  const id = await nodeClient.text("CLUSTER", "MYID");
  const lineOnPeer = async (): Promise<string> =>
    (await peerClient.text("CLUSTER", "NODES")).split("\n").find((line) => line.startsWith(id)) ?? "";
  await eventually(async () => (await lineOnPeer()).includes(" connected"), "the handshake completes");
  const port = await freePort();
  await nodeClient.ok("CONFIG", "SET", "port", port);
  const idAndAddress = `${id} 127.0.0.1:${port}@${node.port + 10_000}`;
  await eventually(async () => (await lineOnPeer()).startsWith(idAndAddress), "the peer lists the new port");
  await eventually(
    async () => (await lineOnPeer()).includes(" connected"),
    "the peer's bus link is connected",
  );
  expect(await nodeClient.text("CLUSTER", "NODES")).toContain(idAndAddress);
});
