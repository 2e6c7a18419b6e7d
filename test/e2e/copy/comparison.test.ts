// Checks the independent comparison that judges the other tests in this folder.
import { expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { differences, readContents } from "../../support/copy/compare.ts";
import { fillDeployment } from "../../support/copy/data.ts";
import { hasProduct, PRODUCTS, startDeployment } from "../../support/copy/deployments.ts";
import { variants } from "../../support/repetitions.ts";

const scope = fileScope();

for (const product of variants(PRODUCTS, 1))
  test.skipIf(!hasProduct(product))(
    `the same data is equal on a server and a ${product} cluster`,
    async () => {
      const sides = await Promise.all([
        startDeployment(scope),
        startDeployment(scope, { product, masters: 2 }),
      ]);
      const hasFieldExpiries = product !== "redis-7.0";
      const [keys] = await Promise.all(sides.map((side) => fillDeployment(side, { hasFieldExpiries })));
      expect(await sides[1].keyCount()).toBe(keys!.length);
      expect(await differences(...sides)).toEqual([]);
    },
  );

test("each kind of change is found", async () => {
  const server = await startDeployment(scope);
  await fillDeployment(server, { copies: 1 });
  const before = await readContents(server);
  const changes = [
    ["SETRANGE large-string:0 399999 xx", "large-string:0", "differs in length"],
    ["SETRANGE compressible:0 5 x", "compressible:0", "differs in value"],
    ["PERSIST binary:0", "binary:0", "differs in expiry"],
    ["DEL geo:0", "geo:0", "is missing"],
    ["SET new 1", "new", "is unexpected"],
    ["SET set:0 1", "set:0", "differs in type"],
    ["LMOVE large-list:0 large-list:0 LEFT RIGHT", "large-list:0", "differs in value"],
    ["SREM large-set:0 -3000", "large-set:0", "differs in length"],
    ["ZINCRBY large-zset:0 1e-9 7090", "large-zset:0", "differs in value"],
    ["HSET large-hash:0 -3000 changed", "large-hash:0", "differs in value"],
    ["HPEXPIRE expiring-table:0 1000000 FIELDS 1 -3000", "expiring-table:0", "differs in field expiries"],
    ["XACK stream:0 workers 2-1", "stream:0", "differs in pending entries"],
    ["XGROUP DELCONSUMER large-stream:0 workers idle", "large-stream:0", "differs in consumers"],
    ["XGROUP DESTROY new-stream:0 workers", "new-stream:0", "differs in groups"],
    ["XSETID emptied-stream:0 9-9", "emptied-stream:0", "differs in last-generated-id"],
  ] as const;
  for (const [request] of changes) await server.client.must(...request.split(" "));
  await server.clientOf(3).must("SET", Uint8Array.of(0xff), 1);
  await server.onMasters("FUNCTION", "DELETE", "answers");

  const found = (await differences(before, server)).map((line) => line.replace(/: .*/, ""));
  const expected = changes.map(([, key, text]) => `db0 "${key}" ${text}`);
  expected.push(String.raw`db3 "\xff" is unexpected`, 'library "answers" is missing');
  expect(found).toEqual(expected.toSorted());
});
