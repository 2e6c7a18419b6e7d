// Tests the writer against real clusters whose slots migrate or fail over during a load.
import { beforeAll, beforeEach, describe, expect, test } from "bun:test";
import { ALL_SLOTS } from "../../../src/admin/node-view.ts";
import { bytesOf } from "../../../src/base/byte-text.ts";
import { surveyDeployment } from "../../../src/copy/deployment.ts";
import { type Destination, prepareDestination } from "../../../src/copy/target/destination.ts";
import { TargetWriter } from "../../../src/copy/target/writer.ts";
import { fileScope } from "../../support/cleanup.ts";
import { untilReplicating } from "../../support/cluster.ts";
import {
  hasProduct,
  PRODUCTS,
  startDeployment,
  type TestDeployment,
} from "../../support/copy/deployments.ts";
import { encoded, failureOf, keyOf, libraryOf } from "../../support/copy/source-keys.ts";
import { tagsFor } from "../../support/load/slots.ts";
import { migrateAtomically } from "../../support/migration/atomic-migration.ts";
import { variants } from "../../support/repetitions.ts";
import { tempDir } from "../../support/temp.ts";
import { TestCa } from "../../support/tls.ts";

const scope = fileScope();
const SLOT = 7;
const LIST = `{${tagsFor([SLOT])[0]}}`;

async function begin(target: TestDeployment): Promise<[Destination, TargetWriter]> {
  const destination = await prepareDestination(
    await surveyDeployment(target.target),
    { keysByDatabase: new Map(), bytes: 0 },
    { replaces: false, fingerprint: "", operation: "restore" },
  );
  const writer = await destination.begin();
  scope.defer(() => writer.close());
  return [destination, writer];
}

/** Writes a list in pieces and strings to the slot, before, during and after each step of a migration. */
async function loadDuring(target: TestDeployment, steps: readonly (() => Promise<unknown>)[]): Promise<void> {
  const [destination, writer] = await begin(target);
  const list = writer.pieces(keyOf(LIST), "list");
  let length = 0;
  const write = (): void => {
    writer.string(keyOf(`${LIST}${length}`), bytesOf("v"));
    list.add(encoded(...Array.from({ length: 20 }, () => `RPUSH ${LIST} ${length++}`)));
  };
  for (const step of steps) {
    write();
    await writer.flushed();
    const running = step();
    while (Bun.peek.status(running) === "pending") {
      write();
      await Promise.all([writer.ready(), Bun.sleep(5)]);
    }
    await running;
  }
  write();
  list.end();
  expect(await destination.finish()).toMatchObject({ ok: true, foundKeys: length / 20 + 1 });
  expect(await target.client.must("LRANGE", LIST, 0, -1)).toEqual(
    Array.from({ length }, (_, i) => String(i)),
  );
}

describe.each(variants(PRODUCTS, 0))("%s", (product) => {
  test.skipIf(!hasProduct(product))("a list keeps its order through a key-by-key migration", async () => {
    const target = await startDeployment(scope, { product, masters: 2 });
    const [from, to] = await Promise.all(target.masters.map((master) => master.connect()));
    const [fromId, toId] = [await from!.text("CLUSTER", "MYID"), await to!.text("CLUSTER", "MYID")];
    const migrate = async (): Promise<void> => {
      const keys = (await from!.must("CLUSTER", "GETKEYSINSLOT", SLOT, 1_000_000)) as string[];
      await from!.ok("MIGRATE", "127.0.0.1", target.masters[1]!.port, "", 0, 60_000, "KEYS", ...keys);
    };
    await loadDuring(target, [
      () => to!.ok("CLUSTER", "SETSLOT", SLOT, "IMPORTING", fromId),
      () => from!.ok("CLUSTER", "SETSLOT", SLOT, "MIGRATING", toId),
      migrate,
      () => to!.ok("CLUSTER", "SETSLOT", SLOT, "NODE", toId),
      () => from!.ok("CLUSTER", "SETSLOT", SLOT, "NODE", toId),
    ]);
  });

  test.skipIf(!hasProduct(product))(
    "`finish` notices a failover that has left the connection open",
    async () => {
      const target = await startDeployment(scope, { product, masters: 1, replicas: 1 });
      const [destination, writer] = await begin(target);
      writer.string(keyOf("a"), bytesOf("v"));
      await writer.flushed();
      await (await target.replicas[0]!.connect()).ok("CLUSTER", "FAILOVER", "TAKEOVER");
      await untilReplicating([target.port]);
      expect(await failureOf(destination.finish())).toContain("A failover can lose acknowledged writes");
    },
  );
});

describe("a cluster with TLS and a password", () => {
  let target: TestDeployment;
  beforeAll(async () => {
    const tls = new TestCa(tempDir(scope)).issue();
    target = await startDeployment(scope, { masters: 2, tls, password: "secret" });
  });
  beforeEach(() => target.empty());

  test("a list keeps its order through an atomic migration", async () => {
    const [from, to] = await Promise.all(target.masters.map((master) => master.connect()));
    await loadDuring(target, [() => migrateAtomically(from!, to!, SLOT)]);
  });

  test("the writer follows MOVED to a master that it did not know", async () => {
    const deployment = await surveyDeployment(target.target);
    const shards = [{ ...deployment.shards[0]!, slots: [ALL_SLOTS] }];
    const writer = await TargetWriter.open({ ...deployment, shards });
    scope.defer(() => writer.close());
    writer.library(libraryOf("one", 1));
    for (let i = 0; i < 300; i++) writer.string(keyOf(`key:${i}`), bytesOf("v"));
    await writer.confirm();
    expect(await target.keyCount()).toBe(300);
    expect(await target.onMasters("FCALL", "one", 0)).toEqual([1, 1]);
  });
});
