// Runs two web libraries against slotmesh: connect-redis, the session store for express-session, and the Keyv
// cache.
import { beforeAll, describe, expect, test } from "bun:test";
import KeyvRedis from "@keyv/redis";
import { RedisStore } from "connect-redis";
import session, { type SessionRequest } from "express-session";
import { Keyv } from "keyv";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { fileScope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import { nodeRedis, DEPLOYMENTS } from "../../support/libraries/deployments.ts";

describe.each(DEPLOYMENTS)("on %s", (_name, start) => {
  const scope = fileScope();
  let client: Awaited<ReturnType<typeof nodeRedis>>;

  beforeAll(async () => {
    client = await nodeRedis(scope, await start(scope));
  });

  test("connect-redis shares a session between web servers until it is destroyed", async () => {
    const store = new RedisStore({ client, prefix: "{web}:", ttl: 3600 });
    const serve = async (): Promise<string> => {
      const withSession = session({ store, secret: "secret", resave: false, saveUninitialized: false });
      const server = createServer((request, response) =>
        withSession(request, response, () => {
          const { session: visitor } = request as SessionRequest;
          if (request.url === "/leave") return visitor.destroy(() => response.end("bye"));
          visitor.visits = (visitor.visits ?? 0) + 1;
          response.end(String(visitor.visits));
        }),
      );
      scope.defer(() => void server.close());
      await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
      return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    };
    const [first, second] = [await serve(), await serve()];
    const visit = async (url: string, cookie = ""): Promise<{ text: string; cookie: string }> => {
      const reply = await fetch(url, { headers: { cookie, connection: "close" } });
      return { text: await reply.text(), cookie: reply.headers.get("set-cookie")?.split(";")[0] ?? cookie };
    };
    const { text, cookie } = await visit(first);
    expect(text).toBe("1");
    expect((await visit(second, cookie)).text).toBe("2");
    expect((await visit(first, cookie)).text).toBe("3");
    expect((await visit(second)).text).toBe("1");
    expect(await store.length()).toBe(2);
    expect(await client.ttl(`{web}:${(await store.ids())[0]}`)).toBeWithin(3000, 3601);
    expect((await visit(`${first}/leave`, cookie)).text).toBe("bye");
    expect((await visit(second, cookie)).text).toBe("1");
    await store.clear();
    expect(await store.length()).toBe(0);
  });

  test("Keyv stores values with and without a TTL, handles batches, and clears a single namespace", async () => {
    const cache = (namespace: string): Keyv => new Keyv(new KeyvRedis(client), { namespace });
    const [users, orders] = [cache("users"), cache("orders")];
    expect(await users.set("ann", { age: 40, tags: ["a", "é"] })).toBe(true);
    await orders.set("1", "an order");
    expect(await users.get("ann")).toEqual({ age: 40, tags: ["a", "é"] });
    await users.set("bob", 1, 50);
    await eventually(
      async () => (await users.get("bob")) === undefined || undefined,
      "the key bob has expired",
    );
    await users.setMany(Array.from({ length: 40 }, (_, n) => ({ key: `user:${n}`, value: n })));
    expect(await users.getMany(["user:3", "user:39", "none"])).toEqual([3, 39, undefined]);
    expect(await users.has("user:0")).toBe(true);
    expect(await users.delete("user:0")).toBe(true);
    await users.clear();
    expect(await users.getMany(["ann", "user:3"])).toEqual([undefined, undefined]);
    expect(await orders.get("1")).toBe("an order");
  });
});
