// The part of write-data.ts that stores expiring hash fields, users and a TLS cluster.
import { equal } from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import type { Scope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { tempDir } from "../../support/temp.ts";
import { apply } from "../dataset.ts";
import { store } from "../stored.ts";
import {
  consecutivePorts,
  type Release,
  rewriteAof,
  runSlotmesh,
  startNode,
  startSupervisor,
} from "../subject.ts";
import {
  DIALECTS,
  hashCommands,
  HASHES,
  OPS,
  STREAM_COMMANDS,
  TLS_CLUSTER_FLAGS,
  USER_LINES,
  USERS,
} from "./dataset.ts";

const HASH_COMMANDS = Object.entries(HASHES).flatMap(([key, fields]) => hashCommands(key, fields));

/**
 * Stores a dump.rdb and an AOF in each dialect. Only the dump.rdb has the stream in RDB form, so the two snapshots
 * of Redis's dialect have different versions.
 */
export async function writeDialects(release: Release, scope: Scope): Promise<void> {
  for (const dialect of DIALECTS) {
    const flags = {
      "cluster-enabled": "no",
      appendonly: "yes",
      "rdb-dialect": dialect,
      "compat-version": "8",
    };
    const server = await startNode(scope, ["server"], flags);
    const client = await server.connect();
    await apply(client, HASH_COMMANDS);
    await rewriteAof(client);
    await apply(client, [...hashCommands("appended", HASHES["app:small"]!), ...STREAM_COMMANDS, ["SAVE"]]);
    await server.stop("SIGKILL");
    store(release, `dialect-${dialect}`, server.dir);
  }
}

/** Stores the same users through ACL SAVE and through CONFIG REWRITE. */
export async function writeUsers(release: Release, scope: Scope): Promise<void> {
  for (const name of ["acl-file", "user-lines"]) {
    const dir = tempDir(scope);
    const hasFile = name === "acl-file";
    if (hasFile) writeFileSync(`${dir}/users.acl`, "");
    const config = ["cluster-enabled no", 'save ""', ...(hasFile ? [`aclfile ${dir}/users.acl`] : [])];
    const server = await startNode(scope, ["server"], {}, { dir, config });
    const client = await server.connect();
    for (const [user, rules] of Object.entries(USERS)) await client.ok("ACL", "SETUSER", user, ...rules);
    if (hasFile) await client.ok("ACL", "SAVE");
    await client.ok("CONFIG", "REWRITE");
    await server.stop();
    store(release, name, dir, [server.port]);
  }
}

/** Stores the directory of `slotmesh cluster --tls` after `slotmesh acl apply`. */
export async function writeTlsCluster(release: Release, scope: Scope): Promise<void> {
  const [dir, file] = [tempDir(scope), `${tempDir(scope)}/users.acl`];
  const ports = await consecutivePorts(2);
  const supervisor = await startSupervisor(scope, ports[0], [...TLS_CLUSTER_FLAGS, "--dir", dir]);
  const ca = `${dir}/dev-tls/ca.crt`;
  writeFileSync(file, USER_LINES.join("\n"));
  const access = [
    "--port",
    ports[0],
    "--tls",
    "--cacert",
    ca,
    "--user",
    OPS.username,
    "--pass",
    OPS.password,
  ];
  const { code, output } = await runSlotmesh(["acl", "apply", file, "--yes", ...access]);
  equal(code, 0, output);
  const client = await Client.open(ports[0], { ...OPS, tls: { ca: readFileSync(ca) } });
  await apply(client, [...HASH_COMMANDS, ["WAIT", 1, 0]]);
  client.close();
  await supervisor.stop();
  store(release, "tls-cluster", dir, ports);
}
