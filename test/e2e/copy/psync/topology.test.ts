// Reads and follows a cluster with PSYNC while its slots or its masters change.
import { beforeAll, expect, test } from "bun:test";
import { surveyDeployment } from "../../../../src/copy/deployment.ts";
import { SelectingSink, Selection } from "../../../../src/copy/selection.ts";
import { psyncSource } from "../../../../src/copy/source/psync.ts";
import { ValueDecoder } from "../../../../src/copy/source/values.ts";
import { TargetWriter } from "../../../../src/copy/target/writer.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { differences } from "../../../support/copy/compare.ts";
import {
  hasProduct,
  PRODUCTS,
  type ProductName,
  startDeployment,
  type TestDeployment,
} from "../../../support/copy/deployments.ts";
import { withReplicator } from "../../../support/copy/psync-follow.ts";
import { RandomWrites } from "../../../support/copy/random-writes.ts";
import { eventually } from "../../../support/eventually.ts";
import { pickSeed } from "../../../support/random.ts";
import { variants } from "../../../support/repetitions.ts";

/** The slot of the key "b", which the first of two masters owns. */
const SLOT = 3300;
const MIGRATION = "a slot migration on the source prevents a complete copy";

const scope = fileScope();
let target: TestDeployment;

beforeAll(async () => {
  target = await startDeployment(scope);
});

async function migrateKeyByKey(source: TestDeployment): Promise<void> {
  const [from, to] = await Promise.all(source.masters.map((master) => master.connect()));
  const [fromId, toId] = await Promise.all([from!.text("CLUSTER", "MYID"), to!.text("CLUSTER", "MYID")]);
  await to!.ok("CLUSTER", "SETSLOT", SLOT, "IMPORTING", fromId);
  await from!.ok("CLUSTER", "SETSLOT", SLOT, "MIGRATING", toId);
  await from!.ok("MIGRATE", "127.0.0.1", source.masters[1]!.port, "b", 0, 30_000);
  for (const client of [to!, from!]) await client.ok("CLUSTER", "SETSLOT", SLOT, "NODE", toId);
}

const products = (index: number): ProductName[] => variants(PRODUCTS, index).filter(hasProduct);

test.each(products(0))(
  "a migration stops a replicator of %s, and a snapshot that was planned before",
  async (product) => {
    const source = await startDeployment(scope, { product, masters: 2 });
    await source.client.must("SET", "b", 1);
    const outdated = await surveyDeployment(source.target);
    await withReplicator(source, target, {}, async (replicator) => {
      await replicator.catchUp();
      await migrateKeyByKey(source);
      await expect(replicator.catchUp()).rejects.toThrow(MIGRATION);
    });
    const writer = await TargetWriter.open(await surveyDeployment(target.target));
    scope.defer(() => writer.close());
    const sink = new SelectingSink(new Selection(), writer);
    await expect(psyncSource(outdated, new ValueDecoder()).read(sink)).rejects.toThrow(MIGRATION);
  },
);

test.each(products(0))("follows the promoted replica after a failover of %s", async (product) => {
  // After a stalled failover, a PING or an expiry of the old master would put the replicator ahead of the new master.
  const isPinned = product === "slotmesh";
  const flags = {
    ...(isPinned && { "cluster-pinned-databases": "yes" }),
    "repl-ping-replica-period": 3600,
    "repl-timeout": 7200,
  };
  const source = await startDeployment(scope, { product, masters: 1, replicas: 1, flags });
  const writes = new RandomWrites(source, pickSeed(), {
    hasShortExpiries: false,
    databases: isPinned ? [0, 1] : [0],
  });
  const replica = await source.replicas[0]!.connect();
  await withReplicator(source, target, {}, async (replicator) => {
    await replicator.copied;
    await writes.run(200);
    // A manual failover expires after 5 s, so a stalled attempt is repeated.
    let nextAttemptAtMs = 0;
    await eventually(async () => {
      if ((await replica.text("INFO", "replication")).includes("role:master")) return true;
      if (Date.now() < nextAttemptAtMs) return false;
      nextAttemptAtMs = Date.now() + 6000;
      await replica.ok("CLUSTER", "FAILOVER");
      return false;
    }, 60_000);
    await eventually(async () =>
      (await source.onServers("ROLE")).some((role) => (role as string[])[0] === "slave"),
    );
    await writes.run(200);
    await writes.stop();
    await replicator.catchUp();
    // These servers do not replicate `entries-read`, so the promoted replica lacks counters that the target has.
    const ignoredFacts = product === "slotmesh" || product === "redis-7.0" ? ["entries read"] : [];
    expect(await differences(source, target, { ignoredFacts })).toEqual([]);
  });
});
