// Checks that the cluster's users and settings that c039e5f9 and 027e3374 stored keep their meaning.
// writers.ts describes the states.
import { describe, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { freePort } from "../../support/ports.ts";
import { variants } from "../../support/repetitions.ts";
import { restore } from "../stored.ts";
import { commandRunner, START_MS } from "../subject.ts";
import { PASSWORD, USER_FILES } from "./dataset.ts";
import { deployOriginal, editFile, startFromFiles } from "./operator.ts";

const scope = fileScope();
const exits = commandRunner(scope);

interface StoredNode {
  readonly dir: string;
  readonly port: number;
}

const APPLIED = { hz: "20", appPassword: "applied" };
const EDITED = { hz: "25", appPassword: "edited" };

/** Starts the node twice, because the second start reads the files that the first one has written. */
async function expectAtStart({ dir, port }: StoredNode, { hz, appPassword }: typeof APPLIED): Promise<void> {
  for (let start = 1; start <= 2; start++) {
    const node = await startFromFiles(scope, dir, port);
    const client = await Client.open(port);
    scope.defer(() => client.close());
    await expect(client.must("DBSIZE")).rejects.toThrow("NOAUTH");
    await expect(client.must("AUTH", "app", "original")).rejects.toThrow("WRONGPASS");
    await client.ok("AUTH", "app", appPassword);
    await client.ok("AUTH", PASSWORD);
    expect(await client.ask("ACL", "USERS")).toEqual(["added", "app", "default"]);
    for (const pair of Object.entries({ hz, appendonly: "yes", "maxmemory-samples": "7" }))
      expect(await client.ask("CONFIG", "GET", pair[0])).toEqual(pair);
    expect(await client.ask("DBSIZE")).toBe(1);
    expect((await node.stop()).code).toBe(0);
  }
}

const CASES = (["c039e5f9", "027e3374"] as const).flatMap((release) =>
  USER_FILES.map((userFile) => [release, userFile] as const),
);

describe.each(variants(CASES, 0, 1, 3))("%s with the users in %s", (release, userFile) => {
  async function stored(state: "saved" | "redeployed" | "edited"): Promise<StoredNode> {
    const port = await freePort();
    return { dir: restore(scope, release, `settings/${userFile}/${state}`, [port]), port };
  }

  test.each(["saved", "redeployed"] as const)("the cluster's changes apply to %s files", async (state) => {
    await expectAtStart(await stored(state), APPLIED);
  });

  test("the original files do not undo the changes", async () => {
    const node = await stored("saved");
    deployOriginal(node.dir, userFile);
    await expectAtStart(node, APPLIED);
  });

  test.each(["saved", "redeployed"] as const)(
    "an edit of %s files during the upgrade applies",
    async (state) => {
      const node = await stored(state);
      editFile(`${node.dir}/server.conf`, /^hz .*/m, "hz 25");
      editFile(`${node.dir}/${userFile}`, /^user app .*/m, "user app on >edited ~* +@all");
      await expectAtStart(node, EDITED);
    },
  );

  // c039e5f9 itself fails this test.
  test("a comment in the original files is not an edit", async () => {
    const node = await stored("saved");
    deployOriginal(node.dir, userFile);
    editFile(`${node.dir}/server.conf`, /^/, "# A comment\n");
    await expectAtStart(node, APPLIED);
  });

  test("an edit before the upgrade applies until the next change of that value", async () => {
    const node = await stored("edited");
    await expectAtStart(node, EDITED);
    const running = await startFromFiles(scope, node.dir, node.port);
    const client = await Client.open(node.port, { password: PASSWORD });
    scope.defer(() => client.close());
    expect(await eventually(() => client.must("GET", "key"), START_MS)).toBe("value");
    await exits(0, `config set hz 30 --port ${node.port} --pass ${PASSWORD} --yes`);
    await running.stop();
    await expectAtStart(node, { ...EDITED, hz: "30" });
  });
});
