// Runs rate-limiter-flexible and redlock against slotmesh. Both libraries are built on short Lua scripts.
import { beforeAll, describe, expect, test } from "bun:test";
import type { Cluster, Redis } from "ioredis";
import { BurstyRateLimiter, RateLimiterRedis, type RateLimiterRes } from "rate-limiter-flexible";
import Redlock from "redlock";
import { fileScope } from "../../support/cleanup.ts";
import { ioredis, nodeRedis, DEPLOYMENTS, type Deployment } from "../../support/libraries/deployments.ts";

describe.each(DEPLOYMENTS)("on %s", (_name, start) => {
  const scope = fileScope();
  let deployment: Deployment;
  let client: Redis | Cluster;

  beforeAll(async () => {
    deployment = await start(scope);
    client = ioredis(scope, deployment);
    await client.ping();
  });

  test("rate-limiter-flexible rejects a user who has no points left and reports the time to wait", async () => {
    const limiter = new RateLimiterRedis({
      storeClient: client,
      keyPrefix: "api",
      points: 3,
      duration: 1000,
    });
    const users = ["ann", "bob", "eve"];
    const taken = await Promise.all(users.map((user) => limiter.consume(user, 2)));
    expect(taken.map(({ remainingPoints }) => remainingPoints)).toEqual([1, 1, 1]);
    const refused = await limiter.consume("ann", 2).catch((refusal: RateLimiterRes) => refusal);
    expect(refused).toMatchObject({ consumedPoints: 4, remainingPoints: 0, isFirstInDuration: false });
    expect(refused.msBeforeNext).toBeWithin(1, 1_000_001);
    expect((await limiter.reward("ann", 4)).consumedPoints).toBe(0);
    expect((await limiter.consume("ann")).remainingPoints).toBe(2);
    await limiter.block("bob", 3600);
    expect(await limiter.consume("bob").catch((refusal: RateLimiterRes) => refusal.consumedPoints)).toBe(5);
    expect(await limiter.delete("bob")).toBe(true);
    expect(await limiter.get("bob")).toBeNull();
  });

  test("rate-limiter-flexible works over node-redis with a second limit for bursts", async () => {
    const storeClient = await nodeRedis(scope, deployment);
    const limits = (keyPrefix: string, points: number) =>
      new RateLimiterRedis({ storeClient, useRedisPackage: true, keyPrefix, points, duration: 1000 });
    const limiter = new BurstyRateLimiter(limits("steady", 2), limits("burst", 3));
    const tries = Array.from({ length: 6 }, () =>
      limiter.consume("ann").then(
        () => true,
        () => false,
      ),
    );
    expect((await Promise.all(tries)).filter(Boolean).length).toBe(5);
  });

  test("a redlock lock is exclusive, can be extended, and can be released only by its owner", async () => {
    const redlock = new Redlock([client], { retryCount: 0 });
    const retryingRedlock = new Redlock([client], { retryCount: -1, retryDelay: 10 });
    const lock = await redlock.lock("{order}:17", 60_000);
    // redlock does not return native promises, so they are wrapped for `rejects`.
    await expect(Promise.resolve(redlock.lock("{order}:17", 60_000))).rejects.toThrow(/Exceeded 0 attempts/);
    const next = retryingRedlock.lock("{order}:17", 60_000);
    const longer = await lock.extend(600_000);
    expect(await client.pttl("{order}:17")).toBeWithin(500_000, 600_001);
    await longer.unlock();
    const nextLock = await next;
    await expect(Promise.resolve(longer.unlock())).rejects.toThrow(/Unable to fully release/);
    expect(await client.get("{order}:17")).toBe(nextLock.value);
    await nextLock.unlock();
    const both = await redlock.lock(["{order}:17", "{order}:18"], 60_000);
    expect(await client.exists("{order}:17", "{order}:18")).toBe(2);
    await both.unlock();
    expect(await client.exists("{order}:17", "{order}:18")).toBe(0);
  });
});
