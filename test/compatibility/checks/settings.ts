// Checks that the cluster's stored users and settings keep their meaning. The only node of a cluster was stored in three
// consecutive states:
// - saved: after `config set` and `acl apply`;
// - redeployed: after a restart with its original files;
// - edited: after a restart with one directive and one user edited.
import { ok } from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { describe, expect, test } from "bun:test";
import type { Scope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { freePort } from "../../support/ports.ts";
import { type Release, restore } from "../stored.ts";
import { commandRunner, START_MS, startFromFiles } from "../subject.ts";

/** A node's configuration file as the operator wrote it, before `config set` and `acl apply`. */
const ORIGINAL_CONFIG = ['save ""', "hz 15", "maxmemory-samples 7"];
const ORIGINAL_USERS = ["user app on >original ~* +@all", "user revoked on >original ~* +@all"];
const PASSWORD = "cluster-secret";

function writeLines(file: string, lines: readonly string[]): void {
  writeFileSync(file, `${lines.join("\n")}\n`);
}

function editFile(file: string, pattern: RegExp, replacement: string): void {
  const text = readFileSync(file, "utf8");
  ok(pattern.test(text), `${file} does not match ${pattern}`);
  writeFileSync(file, text.replace(pattern, replacement));
}

/** Writes a node's files as they were before the first start. */
function deployOriginal(dir: string, userFile: string): void {
  const hasAclFile = userFile === "users.acl";
  const users = hasAclFile ? ["aclfile users.acl"] : ORIGINAL_USERS;
  writeLines(`${dir}/server.conf`, [...ORIGINAL_CONFIG, ...users]);
  if (hasAclFile) writeLines(`${dir}/users.acl`, ORIGINAL_USERS);
}

interface StoredNode {
  readonly dir: string;
  readonly port: number;
}

const APPLIED = { hz: "20", appPassword: "applied" };
const EDITED = { hz: "25", appPassword: "edited" };

/** Starts the node twice, because the second start reads the files that the first one has written. */
async function expectAtStart(
  scope: Scope,
  { dir, port }: StoredNode,
  { hz, appPassword }: typeof APPLIED,
): Promise<void> {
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

/** Reads settings/. */
export function checkSettings(scope: Scope, release: Release): void {
  const exits = commandRunner(scope);

  describe.each(["server.conf", "users.acl"])("with the users in %s", (userFile) => {
    async function stored(state: "saved" | "redeployed" | "edited"): Promise<StoredNode> {
      const port = await freePort();
      return { dir: restore(scope, release, `settings/${userFile}/${state}`, [port]), port };
    }

    test.each(["saved", "redeployed"] as const)("the cluster's changes apply to %s files", async (state) => {
      await expectAtStart(scope, await stored(state), APPLIED);
    });

    test("the original files do not undo the changes", async () => {
      const node = await stored("saved");
      deployOriginal(node.dir, userFile);
      await expectAtStart(scope, node, APPLIED);
    });

    test.each(["saved", "redeployed"] as const)(
      "an edit of %s files during the upgrade applies",
      async (state) => {
        const node = await stored(state);
        editFile(`${node.dir}/server.conf`, /^hz .*/m, "hz 25");
        editFile(`${node.dir}/${userFile}`, /^user app .*/m, "user app on >edited ~* +@all");
        await expectAtStart(scope, node, EDITED);
      },
    );

    test("a comment in the original files is not an edit", async () => {
      const node = await stored("saved");
      deployOriginal(node.dir, userFile);
      editFile(`${node.dir}/server.conf`, /^/, "# A comment\n");
      await expectAtStart(scope, node, APPLIED);
    });

    test("an edit before the upgrade applies until the next change of that value", async () => {
      const node = await stored("edited");
      await expectAtStart(scope, node, EDITED);
      const running = await startFromFiles(scope, node.dir, node.port);
      const client = await Client.open(node.port, { password: PASSWORD });
      scope.defer(() => client.close());
      expect(await eventually(() => client.must("GET", "key"), START_MS)).toBe("value");
      await exits(0, `config set hz 30 --port ${node.port} --pass ${PASSWORD} --yes`);
      await running.stop();
      await expectAtStart(scope, node, { ...EDITED, hz: "30" });
    });
  });
}
