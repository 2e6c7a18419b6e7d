// Restores RDB files between slotmesh, Redis and Valkey, and compares the result through ordinary commands.
import { expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { differences, readContents } from "../../support/copy/compare.ts";
import { fillDeployment } from "../../support/copy/data.ts";
import { hasProduct, PRODUCTS, startDeployment } from "../../support/copy/deployments.ts";
import { restoreFile, saveRdb } from "../../support/copy/rdb-files.ts";
import { hasPeer } from "../../support/peers.ts";
import { repetitions } from "../../support/repetitions.ts";

const scope = fileScope();
const [cluster, single] = await Promise.all([startDeployment(scope, { masters: 3 }), startDeployment(scope)]);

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
      for (const target of [cluster, single]) {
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
