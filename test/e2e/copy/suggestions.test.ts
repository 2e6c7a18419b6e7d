// Suggestion dictionaries in backup, restore, import and verify, from one server to a cluster.
import { beforeEach, expect, test } from "bun:test";
import { join } from "node:path";
import { Selection } from "../../../src/copy/selection.ts";
import { verify } from "../../../src/copy/verify/verify.ts";
import { fileScope } from "../../support/cleanup.ts";
import { takeBackup } from "../../support/copy/backups.ts";
import { startDeployment, type TestDeployment } from "../../support/copy/deployments.ts";
import { Following } from "../../support/copy/imports.ts";
import { RecordingUi } from "../../support/copy/operator-ui.ts";
import { restoreFile } from "../../support/copy/rdb-files.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const [source, cluster] = await Promise.all([startDeployment(scope), startDeployment(scope, { masters: 2 })]);

const WRITES = [
  "FT.SUGADD a Berlin 8 PAYLOAD de",
  "FT.SUGADD a Bern 2",
  "FT.SUGADD b Oslo 1",
  "FT.SUGADD c Rome 1",
];
/** Each write changes one key. */
const UPDATES = ["FT.SUGADD a Bern 9 INCR", "FT.SUGADD b Oslo 1 PAYLOAD no", "FT.SUGDEL c Rome"];

async function run({ client }: TestDeployment, requests: readonly string[]): Promise<void> {
  for (const request of requests) await client.must(...request.split(" "));
}

const compare = (): ReturnType<typeof verify> =>
  verify(
    { server: source.target },
    { server: cluster.target },
    { selection: new Selection() },
    new RecordingUi(),
  );

beforeEach(async () => {
  await Promise.all([source, cluster].map((each) => each.empty()));
  await run(source, WRITES);
});

test("a backup restores dictionaries, and verify notices a changed score or payload", async () => {
  const directory = join(tempDir(scope), "backup");
  await takeBackup(source.target, directory);
  expect(await restoreFile(directory, cluster)).toMatchObject({ ok: true, warnings: [] });
  expect(await compare()).toMatchObject({ ok: true });
  expect(await cluster.client.must("FT.SUGGET", "a", "be", "WITHPAYLOADS")).toEqual([
    "Berlin",
    "de",
    "Bern",
    null,
  ]);
  await run(cluster, UPDATES);
  expect(await compare()).toMatchObject({ ok: false, differingKeys: UPDATES.length });
});

test.each(["psync", "scan"] as const)(
  "import with %s copies dictionaries and follows their writes",
  async (method) => {
    const following = new Following(source, cluster, { method });
    await following.copied();
    await run(source, UPDATES);
    await following.finish();
    expect(await compare()).toMatchObject({ ok: true, differences: [] });
  },
);
