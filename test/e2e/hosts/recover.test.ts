// `slotmesh recover` after two of three real hosts are lost, with TLS, users and cluster-write-acks.
import { expect, test } from "bun:test";
import { cpSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { RoutedClient } from "../../support/application/routed-client.ts";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { type ClusterNode, type Host, HostGroup, SETTLE_MS } from "../../support/hosts/host-group.ts";
import { loopbackSites } from "../../support/hosts/sites.ts";
import { MAIN } from "../../support/install/runtimes.ts";
import { run } from "../../support/process.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const KEYS = Array.from({ length: 300 }, (_, i) => `doc:${i}`);
const PINNED_DATABASES = [1, 2, 3];
const LIBRARY = "#!lua name=lib\nredis.register_function('one', function() return 1 end)";

/** Sends a command for each key to every master, and returns the reply of the key's owner with that owner. */
async function askOwners(group: HostGroup, requestOf: (key: string) => string[]) {
  const answers = new Map<string, { reply: unknown; master: ClusterNode }>();
  for (const master of (await group.nodes()).filter(({ hasSlots }) => hasSlots)) {
    const client = await Client.open(master.port, { ...group.access, host: master.host });
    const replies = await Promise.all(KEYS.map((key) => client.ask(...requestOf(key))));
    client.close();
    for (const [i, reply] of replies.entries())
      if (!String(reply).startsWith("-")) answers.set(KEYS[i]!, { reply, master });
  }
  expect(answers.size).toBe(KEYS.length);
  return answers;
}

async function askDatabaseOwner(group: HostGroup, database: number, ...request: string[]): Promise<unknown> {
  const client = new RoutedClient(await group.nodes(), group.access, SETTLE_MS, database);
  return await client.must(...request).finally(() => client.close());
}

// Other systems have only 127.0.0.1 on the loopback interface.
test.skipIf(process.platform !== "linux")(
  "recover --backup keeps the surviving keys and fills the other slots",
  async () => {
    const args = [
      "--cluster-write-acks",
      "1",
      "--cluster-node-timeout",
      "60000",
      "--cluster-pinned-databases",
      "yes",
    ];
    const group = await HostGroup.create(scope, loopbackSites(scope), { isSecure: true, args });
    await (await group.startAll()).untilSafe(2);
    const [survivor, ...lost] = group.hosts as [Host, Host, Host];
    const entry = { host: survivor.site.address, port: group.port };
    const nodes = await group.nodes();
    const master = nodes.find(({ host, hasSlots }) => host === entry.host && hasSlots)!;
    const replica = nodes.find(({ host, hasSlots }) => host === entry.host && !hasSlots)!;
    for (const node of nodes.filter(({ hasSlots }) => hasSlots))
      await group.must(node, "FUNCTION", "LOAD", LIBRARY);
    await group.must(master, "FT.CREATE", "docs", "PREFIX", "1", "doc:", "SCHEMA", "age", "TAG");
    await askOwners(group, (key) => ["HSET", key, "age", "old"]);
    // Each master has one of these databases, so an index is lost with a shard.
    for (const database of PINNED_DATABASES)
      await askDatabaseOwner(group, database, "FT.CREATE", `own${database}`, "SCHEMA", "age", "TAG");
    const backup = join(tempDir(scope), "backup");
    const address = `${entry.host}:${entry.port}`;
    const login = ["--tls", "--cacert", group.certificate!.files.caCertFile, "--user", "admin"];
    const cli = (...words: string[]) =>
      run([process.execPath, MAIN, ...words, ...login], { env: { REDISCLI_AUTH: "admin-password" } });
    expect(await cli("backup", address, backup)).toMatchObject({ code: 0 });
    const isDeleted = (key: string): boolean => key.endsWith("0");
    const owners = await askOwners(group, (key) =>
      isDeleted(key) ? ["DEL", key] : ["HSET", key, "age", "new"],
    );
    const survives = (key: string): boolean =>
      [master.id, replica.masterId].includes(owners.get(key)!.master.id);
    const expected = KEYS.map((key) => (survives(key) ? (isDeleted(key) ? null : "new") : "old"));
    const readAll = async (): Promise<unknown[]> => {
      const answers = await askOwners(group, (key) => ["HGET", key, "age"]);
      return KEYS.map((key) => answers.get(key)!.reply);
    };

    for (const host of lost) await host.site.kill();
    const declined = await cli("recover", address, "--backup", backup);
    expect(declined.code).toBe(1);
    expect(declined.output).toContain(`Promote ${replica.host}:${replica.port} in place of`);
    expect(declined.output).toContain("the plan was not confirmed");
    const aofs = tempDir(scope);
    for (const [i, { dir }] of lost.entries()) cpSync(dir, join(aofs, `host-${i}`), { recursive: true });
    const replicaDir = ["node-1", "node-2"]
      .map((name) => join(aofs, "host-0", name))
      .find((dir) => readFileSync(join(dir, "nodes.conf"), "utf8").includes("myself,slave"))!;
    const replicaOnly = await cli("recover", address, "--backup", replicaDir, "--dry-run");
    expect(replicaOnly).toMatchObject({ code: 1, output: expect.stringContaining("--allow-partial") });
    const current = KEYS.filter((key) => !survives(key) && !isDeleted(key)).length;
    const dryRun = await cli("recover", address, "--backup", aofs, "--dry-run");
    expect(dryRun.output).toContain(`Fill the slots without a copy with ${current} keys`);
    expect(dryRun.output).toContain("Back to the last write in the AOFs: ");
    expect(dryRun.output).not.toContain("another cluster");
    expect(await group.nodes()).toHaveLength(6);
    const recovered = await cli("recover", address, "--backup", backup, "--yes");
    expect(recovered.output).toContain(`Restored ${KEYS.filter((key) => !survives(key)).length} keys`);
    expect(recovered.code).toBe(0);
    expect(await readAll()).toEqual(expected);

    for (const host of lost) host.wipe();
    await group.startAll(lost);
    await group.untilSafe(2);
    expect(await readAll()).toEqual(expected);
    for (const node of (await group.nodes()).filter(({ hasSlots }) => hasSlots))
      expect(await group.must(node, "FCALL", "one", "0")).toBe(1);
    const [total] = (await group.must(entry, "FT.SEARCH", "docs", "@age:{old}", "LIMIT", "0", "0")) as [
      number,
    ];
    expect(total).toBe(expected.filter((age) => age === "old").length);
    for (const database of PINNED_DATABASES)
      expect(await askDatabaseOwner(group, database, "FT._LIST", "WITHDEFINITIONS", "OWN")).toEqual([
        expect.arrayContaining([`own${database}`]),
      ]);
    // One replica per master gives this finding in any cluster with cluster-write-acks.
    const { output } = await cli("doctor", address);
    expect(output.match(/^serious .*/gm)?.join(), output).toBe("serious writes-at-risk");
  },
);
