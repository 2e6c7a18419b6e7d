// Restores RDB files between slotmesh, Redis and Valkey, and compares the result through ordinary commands.
import { expect, test } from "bun:test";
import { fieldsOf, type ReplyValue } from "../../../src/resp/reply-reader.ts";
import { fileScope } from "../../support/cleanup.ts";
import { differences, readContents } from "../../support/copy/compare.ts";
import { fillDeployment } from "../../support/copy/data.ts";
import { hasProduct, PRODUCTS, startDeployment } from "../../support/copy/deployments.ts";
import { restoreFile, saveRdb } from "../../support/copy/rdb-files.ts";
import { hasPeer } from "../../support/peers.ts";
import { Random } from "../../support/random.ts";
import { repetitions, variants } from "../../support/repetitions.ts";

const scope = fileScope();
const [cluster, single] = await Promise.all([
  startDeployment(scope, { masters: repetitions(2, 3) }),
  startDeployment(scope),
]);

for (const product of PRODUCTS.filter((name) => name !== "slotmesh"))
  test.skipIf(!hasProduct(product))(
    `a file of ${product} goes to slotmesh, and slotmesh's file goes back`,
    async () => {
      const [peer] = await Promise.all([
        startDeployment(scope, { product }),
        cluster.empty(),
        single.empty(),
      ]);
      const hasLargeValues = repetitions(product === "valkey", true);
      const keys = await fillDeployment(peer, { copies: repetitions(2, 20), hasLargeValues });
      const contents = await readContents(peer);
      const file = await saveRdb(scope, peer);
      for (const target of hasLargeValues ? [cluster, single] : [single]) {
        expect(await restoreFile(file, target)).toMatchObject({ ok: true, keys: keys.length, libraries: 2 });
        expect(await differences(contents, target)).toEqual([]);
      }
      await peer.empty();
      expect(await restoreFile(await saveRdb(scope, single), peer)).toMatchObject({
        ok: true,
        keys: keys.length,
      });
      expect(await differences(contents, peer)).toEqual([]);
    },
  );

test.skipIf(!hasPeer("redis") || !hasPeer("valkey"))(
  "Redis 8's streams and sets go to older servers, and keep every detail in slotmesh",
  async () => {
    const [redis, ...older] = await Promise.all([
      startDeployment(scope, { product: "redis" }),
      startDeployment(scope, { product: "redis-7.0" }),
      startDeployment(scope, { product: "valkey" }),
    ]);
    await fillDeployment(redis, { copies: 1, hasFieldExpiries: false, hasLargeValues: false });
    const file = await saveRdb(scope, redis);
    for (const target of older) {
      expect(await restoreFile(file, target)).toMatchObject({ ok: true });
      expect(await differences(redis, target)).toEqual([]);
    }

    await single.empty();
    await redis.client.must("XNACK", "stream:0", "workers", "FAIL", "IDS", 1, "4-0");
    await restoreFile(await saveRdb(scope, redis), single);
    const released = await single.client.must("XPENDING", "stream:0", "workers", "4-0", "4-0", 1);
    expect(released).toEqual(await redis.client.must("XPENDING", "stream:0", "workers", "4-0", "4-0", 1));
  },
);

test("field expiries are refused before the first write to Redis 7.0", async () => {
  const [target] = await Promise.all([startDeployment(scope, { product: "redis-7.0" }), single.empty()]);
  await single.client.must("HSET", "session", "token", 1);
  await single.client.must("HEXPIRE", "session", 100_000, "FIELDS", 1, "token");
  const restoring = restoreFile(await saveRdb(scope, single), target);
  await expect(restoring).rejects.toThrow("key session is a hash with field expiries");
  expect(await target.keyCount()).toBe(0);
});

for (const product of variants(PRODUCTS, 0, 2))
  test.skipIf(!hasProduct(product))(
    `a stream in pieces equals a stream in one payload on ${product}`,
    async () => {
      const [target] = await Promise.all([startDeployment(scope, { product }), single.empty()]);
      const run = (request: string) => single.client.must(...request.split(" "));
      // The stream spans several chunks of the file. Its IDs need 64 bits, and its sequence numbers rise and fall.
      const idOf = (i: number): string => `${2n ** 63n + BigInt(i)}-${i % 3 === 0 ? 2n ** 64n - 1n : i % 7}`;
      const random = new Random(1);
      await Promise.all(
        Array.from({ length: 1000 }, (_, i) => {
          const more = i % 5 === 1 ? ["", "", "n", 1] : [];
          return single.client.must("XADD", "s", idOf(i), "n", -i, "text", random.bytes(300), ...more);
        }),
      );
      await run("XGROUP CREATE s workers 0");
      await run("XGROUP CREATE s late $");
      await run("XGROUP CREATECONSUMER s workers idle");
      await run("XREADGROUP GROUP workers ann COUNT 300 STREAMS s >");
      await run(`XCLAIM s workers bob 0 ${idOf(200)} RETRYCOUNT 7`);
      // These entries stay pending.
      await run("XTRIM s MAXLEN 870");
      await run(`XDEL s ${idOf(250)} ${idOf(999)}`);
      await run("PEXPIREAT s 4000000000000");
      const file = await saveRdb(scope, single);

      const read = async (largeStreamBytes?: number): Promise<unknown[]> => {
        await target.onMasters("CONFIG", "RESETSTAT");
        expect(await restoreFile(file, target, { replaces: true, largeStreamBytes })).toMatchObject({
          ok: true,
          keys: 1,
        });
        const statistics = String(await target.client.must("INFO", "commandstats"));
        expect(statistics.includes("cmdstat_xadd")).toBe(largeStreamBytes !== undefined);
        const stream = fieldsOf(
          (await target.client.must("XINFO", "STREAM", "s", "FULL", "COUNT", 0)) as ReplyValue,
        );
        return [...stream].filter(([name]) => !name.startsWith("radix-tree"));
      };
      expect(await read(100_000)).toEqual(await read());
      expect(await target.client.must("XPENDING", "s", "workers", "-", "+", 1000)).toHaveLength(300);
    },
  );
