// Tests the unmodified @upstash/ratelimit on a server and on a cluster. The limiter takes its windows from
// `Date.now()`, so the tests set that time. The nodes keep the real time, and no key expires.
import { afterEach, beforeAll, beforeEach, describe, expect, type Mock, spyOn, test } from "bun:test";
import { MultiRegionRatelimit, Ratelimit, type RatelimitConfig } from "@upstash/ratelimit";
import { Redis } from "@upstash/redis";
import { startCluster, startServer } from "../../../src/embed/index.ts";
import { fileScope } from "../../support/cleanup.ts";

const scope = fileScope();
const HOUR_MS = 3_600_000;
const START_MS = 500_000 * HOUR_MS;
const ALGORITHMS = {
  fixedWindow: Ratelimit.fixedWindow(2, "1 h"),
  slidingWindow: Ratelimit.slidingWindow(2, "1 h"),
  tokenBucket: Ratelimit.tokenBucket(2, "1 h", 2),
  cachedFixedWindow: Ratelimit.cachedFixedWindow(2, "1 h"),
};
type Algorithm = keyof typeof ALGORITHMS;

const clients = {} as Record<"server" | "cluster", Redis>;
let now: Mock<() => number>;

beforeAll(async () => {
  const server = await startServer();
  scope.defer(server.stop);
  const cluster = await startCluster({ replicas: 0, config: { "cluster-node-timeout": 60_000 } });
  scope.defer(cluster.stop);
  clients.server = new Redis(await server.rest());
  clients.cluster = new Redis(await cluster.rest());
});
beforeEach(() => void (now = spyOn(Date, "now").mockReturnValue(START_MS)));
afterEach(() => now.mockRestore());

/** Without `timeout: 0`, the limiter would let a slow request pass. */
const create = (redis: Redis, algorithm: Algorithm, options: Partial<RatelimitConfig>): Ratelimit =>
  new Ratelimit({ redis, limiter: ALGORITHMS[algorithm], timeout: 0, ...options });

/** Each request has a new limiter with an empty cache, as in a serverless function. */
async function attempts(limiter: () => Pick<Ratelimit, "limit">, id: string, count = 3): Promise<boolean[]> {
  const results: boolean[] = [];
  for (let i = 0; i < count; i++) {
    const { success, pending } = await limiter().limit(id);
    await pending;
    results.push(success);
  }
  return results;
}

describe.each([
  ["a server", "server", (name: string) => name, "user"],
  ["a cluster, with a hash tag in the prefix", "cluster", (name: string) => `{${name}}`, "user"],
  ["a cluster, with a hash tag in the identifier", "cluster", (name: string) => name, "{user}"],
] as const)("on %s", (_, kind, prefixOf, id) => {
  test.each(Object.keys(ALGORITHMS) as Algorithm[])("%s limits, resets and recovers", async (algorithm) => {
    const limiter = (): Ratelimit => create(clients[kind], algorithm, { prefix: prefixOf(algorithm) });
    expect(await attempts(limiter, id)).toEqual([true, true, false]);
    expect(await limiter().getRemaining(id)).toMatchObject({ remaining: 0 });
    await limiter().resetUsedTokens(id);
    expect(await attempts(limiter, id)).toEqual([true, true, false]);
    now.mockReturnValue(START_MS + 2 * HOUR_MS);
    expect(await attempts(limiter, id)).toEqual([true, true, false]);
  });
});

test("on a cluster, a reset without a hash tag fails instead of missing keys", async () => {
  const limiter = create(clients.cluster, "fixedWindow", { prefix: "untagged" });
  expect(await limiter.resetUsedTokens("user").catch(String)).toContain("a script runs on one shard");
});

describe.each([
  ["a server", "server", "features"],
  ["a cluster, with a hash tag in the prefix", "cluster", "{features}"],
] as const)("on %s", (_, kind, prefix) => {
  test("a dynamic limit overrides the limiter's", async () => {
    const limiter = (): Ratelimit => create(clients[kind], "slidingWindow", { prefix, dynamicLimits: true });
    await limiter().setDynamicLimit({ limit: 1 });
    expect(await attempts(limiter, "dynamic", 2)).toEqual([true, false]);
  });

  test("a deny list rejects its members", async () => {
    // With any other status, the limiter would download a list of IP addresses.
    await clients[kind].set(`${prefix}:ipDenyListStatus`, "disabled");
    await clients[kind].sadd(`${prefix}:denyList:all`, `denied-${kind}`);
    const limiter = create(clients[kind], "fixedWindow", { prefix, enableProtection: true });
    expect(await limiter.limit(`denied-${kind}`)).toMatchObject({ success: false, reason: "denyList" });
    expect(await limiter.limit("allowed")).toMatchObject({ success: true });
  });

  test("analytics count the requests", async () => {
    const limiter = (): Ratelimit => create(clients[kind], "fixedWindow", { prefix, analytics: true });
    await attempts(limiter, "counted");
    const counts = await clients[kind].zrange(`${prefix}:events:${START_MS}`, 0, -1, { withScores: true });
    expect(counts).toMatchObject([{ success: false }, 1, { success: true }, 2]);
  });
});

test("without a hash tag, a cluster runs the algorithms that use one key", async () => {
  const limiter = (algorithm: Algorithm) => () => create(clients.cluster, algorithm, { prefix: "untagged" });
  for (const algorithm of ["fixedWindow", "tokenBucket", "cachedFixedWindow"] as const)
    expect(await attempts(limiter(algorithm), algorithm)).toEqual([true, true, false]);
  expect(await attempts(limiter("slidingWindow"), "user").catch(String)).toContain("CROSSSLOT");
});

test.each(["fixedWindow", "slidingWindow"] as const)("the multi-region %s spans both", async (algorithm) => {
  const options = {
    limiter: MultiRegionRatelimit[algorithm](2, "1 h"),
    prefix: `{multi}:${algorithm}`,
    timeout: 0,
  };
  const limiter = (): MultiRegionRatelimit =>
    new MultiRegionRatelimit({ ...options, redis: [clients.server, clients.cluster] });
  expect(await attempts(limiter, "user")).toEqual([true, true, false]);
});
