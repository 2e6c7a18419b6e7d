// Runs two Socket.IO servers that reach each other's clients through slotmesh, with each of Socket.IO's three
// Redis adapters.
import { createAdapter as createStreams } from "@socket.io/redis-streams-adapter";
import { createAdapter, createShardedAdapter } from "@socket.io/redis-adapter";
import { beforeAll, describe, expect, test } from "bun:test";
import { Server } from "socket.io";
import { io, type Socket } from "socket.io-client";
import { fileScope, Scope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import { ioredis, nodeRedis, DEPLOYMENTS, type Deployment } from "../../support/libraries/deployments.ts";

type Adapter = NonNullable<NonNullable<ConstructorParameters<typeof Server>[1]>["adapter"]>;

const ADAPTERS: Readonly<Record<string, (scope: Scope, deployment: Deployment) => Promise<Adapter>>> = {
  "Pub/Sub": async (scope, deployment) =>
    createAdapter(ioredis(scope, deployment), ioredis(scope, deployment)),
  "sharded Pub/Sub": async (scope, deployment) =>
    createShardedAdapter(await nodeRedis(scope, deployment), await nodeRedis(scope, deployment)),
  streams: async (scope, deployment) => createStreams(await nodeRedis(scope, deployment)),
};

describe.each(DEPLOYMENTS)("Socket.IO on %s", (_name, start) => {
  const scope = fileScope();
  let deployment: Deployment;

  beforeAll(async () => {
    deployment = await start(scope);
  });

  test.each(Object.entries(ADAPTERS))(
    "the %s adapter delivers events across servers",
    async (_adapter, adapterOf) => {
      const inner = new Scope();
      try {
        const servers = await Promise.all(
          [1, 2].map(async () => new Server(0, { adapter: await adapterOf(inner, deployment) })),
        );
        for (const server of servers) {
          server.on("connection", (socket) => {
            socket.on("join", async (room: string, done: () => void) => {
              await socket.join(room);
              done();
            });
          });
        }
        const received: string[][] = [[], []];
        const clients: Socket[] = [];
        for (const [i, server] of servers.entries()) {
          const port = (
            server as unknown as { httpServer: { address(): { port: number } } }
          ).httpServer.address().port;
          const client = io(`http://127.0.0.1:${port}`, { transports: ["websocket"], forceNew: true });
          client.on("news", (text: string) => received[i]!.push(text));
          clients.push(client);
          await eventually(() => client.connected, "connected");
        }
        await clients[1]!.emitWithAck("join", "sports");
        const [first, second] = servers;
        // Poll, because the first server can query the second server only after discovering it.
        await eventually(
          async () => (await first!.fetchSockets()).length === 2,
          "the first server sees both clients",
        );
        expect((await first!.in("sports").fetchSockets()).map(({ id }) => id)).toEqual([clients[1]!.id!]);
        first!.emit("news", "for all");
        first!.to("sports").emit("news", "a goal");
        second!.emit("news", "the end");
        await eventually(
          () => received[0]!.includes("the end") && received[1]!.length === 3,
          "both clients have received their events",
        );
        expect(received[0]!.toSorted()).toEqual(["for all", "the end"]);
        expect(received[1]!.toSorted()).toEqual(["a goal", "for all", "the end"]);
        second!.on("question", (n: number, answer: (text: string) => void) => answer(`answer ${n}`));
        expect(await first!.serverSideEmitWithAck("question", 42)).toEqual(["answer 42"]);
        for (const client of clients) client.disconnect();
        for (const server of servers) await server.close();
      } finally {
        await inner.close();
      }
    },
  );
});
