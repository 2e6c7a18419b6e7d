// The part of write-data.ts that stores a cluster's users and settings, the files of `slotmesh init`, pinned
// databases and the new index options.
import { equal } from "node:assert/strict";
import { readFileSync, rmSync } from "node:fs";
import type { Scope } from "../../support/cleanup.ts";
import { must } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { freePort } from "../../support/ports.ts";
import { tempDir } from "../../support/temp.ts";
import { hostPorts } from "../d4308903/host.ts";
import { apply } from "../dataset.ts";
import { store } from "../stored.ts";
import { commandRunner, type Release, rewriteAof, START_MS, startNode } from "../subject.ts";
import { APPLIED_USERS, BASE_COMMANDS, INCREMENT_COMMANDS, PASSWORD, USER_FILES } from "./dataset.ts";
import {
  deployOriginal,
  editFile,
  logIn,
  PROFILE,
  startDeployment,
  startFromFiles,
  writeLines,
} from "./operator.ts";

/**
 * Stores the only node of a cluster in three consecutive states:
 * - saved: after `config set` and `acl apply`, which rewrite its files;
 * - redeployed: after a restart with its original files;
 * - edited: after a restart with one directive and one user edited.
 */
export async function writeSettings(release: Release, scope: Scope): Promise<void> {
  const exits = commandRunner(scope);
  const applied = `${tempDir(scope)}/applied.acl`;
  for (const userFile of USER_FILES) {
    const [dir, port] = [tempDir(scope), await freePort()];
    const storeAs = (state: string): void => store(release, `settings/${userFile}/${state}`, dir, [port]);
    const restart = async (): Promise<void> => {
      const restarted = await startFromFiles(scope, dir, port);
      equal((await restarted.stop()).code, 0);
    };
    deployOriginal(dir, userFile);
    const node = await startFromFiles(scope, dir, port);
    await must({ port }, "CLUSTER", "ADDSLOTSRANGE", "0", "16383");
    await eventually(() => must({ port }, "SET", "key", "value"), START_MS);
    const changes = ["config set appendonly yes", "config set hz 20", `acl apply ${applied}`];
    // An ACL file also defines the default user.
    const hasAclFile = userFile === "users.acl";
    writeLines(applied, [
      ...APPLIED_USERS,
      ...(hasAclFile ? [`user default on >${PASSWORD} ~* &* +@all`] : []),
    ]);
    if (!hasAclFile) changes.push(`config set requirepass ${PASSWORD}`);
    for (const change of changes)
      await exits(0, `${change} --port ${port} --user default --pass ${PASSWORD} --yes`);
    equal((await node.stop()).code, 0);
    storeAs("saved");

    deployOriginal(dir, userFile);
    await restart();
    storeAs("redeployed");

    editFile(`${dir}/server.conf`, /^hz 15$/m, "hz 25");
    editFile(`${dir}/${userFile}`, /(?<=^user app on )>original/m, ">edited");
    await restart();
    storeAs("edited");
  }
}

/** Stores the output of `slotmesh init` with the directory of its host, and a backup of that host. */
export async function writeDeployment(release: Release, scope: Scope): Promise<void> {
  const [dir, other, ports] = [tempDir(scope), tempDir(scope), await hostPorts()];
  const exits = commandRunner(scope);
  await exits(0, `init init --hosts 127.0.0.1:${ports.nodes[0]}`, dir);
  const host = await startDeployment(scope, dir, ports);
  const proxy = await logIn(scope, dir, ports.proxy, "admin");
  await apply(proxy, BASE_COMMANDS);
  for (const port of ports.nodes) await rewriteAof(await logIn(scope, dir, port, "admin"));
  await apply(proxy, INCREMENT_COMMANDS);
  writeLines(`${other}/users.acl`, [readFileSync(`${dir}/init/users.acl`, "utf8"), APPLIED_USERS[1]!]);
  const changes = [
    `rebalance --database 1=${ports.nodes[1]}`,
    "config set hz 20",
    `acl apply ${other}/users.acl`,
  ];
  for (const change of changes) await exits(0, `${change} ${PROFILE} --yes`, dir);
  await exits(0, `backup ${other}/backup ${PROFILE}`, dir);
  equal((await host.stop()).code, 0);
  rmSync(`${dir}/host/proxy.yml`); // it contains paths, and each start writes it again
  store(release, "deployment", dir, ports.nodes);
  store(release, "backup", `${other}/backup`);
}

/** Stores an AOF with timestamps, in which a FLUSHALL follows the first write in a later second. */
export async function writeFlushedAof(release: Release, scope: Scope): Promise<void> {
  const flags = { "cluster-enabled": "no", appendonly: "yes", "aof-timestamp-enabled": "yes", save: "" };
  const server = await startNode(scope, ["server"], flags);
  const client = await server.connect();
  const seconds = async (): Promise<number> => Number(((await client.must("TIME")) as string[])[0]);
  await client.ok("SET", "early", 1);
  const first = await seconds();
  await eventually(async () => (await seconds()) > first + 1);
  await client.mustAll([["SET", "late", 2], ["FLUSHALL"], ["SET", "after", 3]]);
  await server.stop();
  store(release, "flushed", server.dir);
}
