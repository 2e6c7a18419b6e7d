// Reads snapshots with PSYNC: both kinds of transfer, backpressure, TLS and permissions.
import { beforeAll, expect, test } from "bun:test";
import { surveyDeployment } from "../../../../src/copy/deployment.ts";
import { requireFollowable } from "../../../../src/copy/follow/psync/requirements.ts";
import { SelectingSink, Selection } from "../../../../src/copy/selection.ts";
import { canPsync, psyncSource } from "../../../../src/copy/source/psync.ts";
import { PsyncRefused, ReplicaLink } from "../../../../src/copy/source/replica-link.ts";
import { ValueDecoder } from "../../../../src/copy/source/values.ts";
import { TargetWriter } from "../../../../src/copy/target/writer.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { differences } from "../../../support/copy/compare.ts";
import { fillDeployment } from "../../../support/copy/data.ts";
import {
  hasProduct,
  PRODUCTS,
  startDeployment,
  type TestDeployment,
} from "../../../support/copy/deployments.ts";
import { asUser, Following, runImport } from "../../../support/copy/imports.ts";
import { withReplicator } from "../../../support/copy/psync-follow.ts";
import { RandomWrites } from "../../../support/copy/random-writes.ts";
import { pickSeed } from "../../../support/random.ts";
import { variants } from "../../../support/repetitions.ts";

const scope = fileScope();
let redis: TestDeployment;
let target: TestDeployment;
let writer: TargetWriter;
let sink: SelectingSink;

beforeAll(async () => {
  const flags = { "enable-debug-command": "yes", rdbcompression: "no" };
  [redis, target] = await Promise.all([
    startDeployment(scope, { product: "redis-7.0", flags }),
    startDeployment(scope),
  ]);
  writer = await TargetWriter.open(await surveyDeployment(target.target));
  scope.defer(() => writer.close());
  sink = new SelectingSink(new Selection(), writer);
});

test.each(variants(PRODUCTS, 3).filter(hasProduct))(
  "reads diskless and disk-based snapshots of %s",
  async (product) => {
    const source = await startDeployment(scope, { product });
    await fillDeployment(source);
    const keys = psyncSource(await surveyDeployment(source.target), new ValueDecoder());
    for (const isDiskless of ["yes", "no"]) {
      await source.onMasters("CONFIG", "SET", "repl-diskless-sync", isDiskless);
      await target.onMasters("FLUSHALL");
      await keys.read(sink);
      await writer.flushed();
      expect(keys.fraction).toBe(1);
      expect(await differences(source, target)).toEqual([]);
    }
  },
);

test("canPsync needs both permissions, and starts no snapshot", async () => {
  await redis.onMasters("CONFIG", "RESETSTAT");
  for (const [denied, isAllowed] of [
    ["-sync", true],
    ["-psync", false],
    ["-replconf", false],
  ] as const) {
    const entry = { ...redis.target, ...(await redis.addUser("probe", `~* +@all ${denied}`)) };
    const deployment = await surveyDeployment(entry);
    expect(await canPsync(deployment)).toBe(isAllowed);
    if (isAllowed) continue;
    await expect(psyncSource(deployment, new ValueDecoder()).read(sink)).rejects.toBeInstanceOf(PsyncRefused);
  }
  expect(String(await redis.onMasters("INFO", "stats"))).toContain("sync_full:0");
});

test("the user of a replica can import, and is refused before the first write of --follow", async () => {
  await Promise.all([redis.empty(), target.empty()]);
  await redis.clientOf(3).must("SET", "key", "value");
  const user = await asUser(redis, "+psync +replconf +ping");
  await expect(new Following(redis, target, user).report).rejects.toThrow(
    "denies INFO, PEXPIRETIME, DUMP, MULTI, EXEC",
  );
  expect(await target.keyCount()).toBe(0);
  expect(
    await runImport(redis, target, { ...user, allowsLiveSource: true, allowsPartial: true }),
  ).toMatchObject({
    method: "psync",
    keys: 1,
  });
  expect(await differences(redis, target)).toEqual([]);
});

test("refuses to follow a replica", async () => {
  const replica = await startDeployment(scope, { product: "redis-7.0" });
  await replica.onServers("REPLICAOF", "127.0.0.1", redis.port);
  const refusal = requireFollowable(await surveyDeployment(replica.target));
  await expect(refusal).rejects.toThrow(`Use its master ${redis.address}`);
  await replica.onServers("REPLICAOF", "NO", "ONE");
});

test("follows as a user with only the documented permissions, after a disk-based snapshot", async () => {
  const rules = "%R~* +psync +replconf +info +time +select +multi +exec +dump +pexpiretime +xinfo|groups";
  const entry = { ...redis.target, ...(await redis.addUser("replicator", rules)) };
  await redis.onMasters("CONFIG", "SET", "repl-diskless-sync", "no");
  await requireFollowable(await surveyDeployment(entry));
  const writes = new RandomWrites(redis, pickSeed(), { databases: [0, 1] });
  await withReplicator(redis, target, { entry }, async (replicator) => {
    await replicator.copied;
    await writes.run(300);
    await writes.stop();
    await replicator.catchUp();
    expect(await differences(redis, target)).toEqual([]);
  });
});

test("a transfer that the source aborts names the settings to raise", async () => {
  // Larger than the buffers of the link and of the kernel.
  await redis.onMasters("DEBUG", "POPULATE", 60, "large", 1_000_000);
  const link = await ReplicaLink.open(redis.target);
  scope.defer(() => link.close());
  await link.psyncWhenReady();
  let killing: Promise<unknown> | undefined;
  const reading = link.readRdb(
    async () => void (await (killing ??= redis.onMasters("CLIENT", "KILL", "TYPE", "replica"))),
  );
  await expect(reading).rejects.toThrow("repl-timeout or client-output-buffer-limit");
});
