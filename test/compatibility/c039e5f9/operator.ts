// What an operator does with the stored directories, both when they are written and when they are tested.
import { ok } from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import type { Scope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import type { Child } from "../../support/process.ts";
import { type HostPorts, startHost } from "../d4308903/host.ts";
import { spawnSlotmesh, START_MS } from "../subject.ts";
import { ORIGINAL_CONFIG, ORIGINAL_USERS, type UserFile } from "./dataset.ts";

export function writeLines(file: string, lines: readonly string[]): void {
  writeFileSync(file, `${lines.join("\n")}\n`);
}

export function editFile(file: string, pattern: RegExp, replacement: string): void {
  const text = readFileSync(file, "utf8");
  ok(pattern.test(text), `${file} does not match ${pattern}`);
  writeFileSync(file, text.replace(pattern, replacement));
}

/** Writes a node's files as they were before the first start. */
export function deployOriginal(dir: string, userFile: UserFile): void {
  const hasAclFile = userFile === "users.acl";
  const users = hasAclFile ? ["aclfile users.acl"] : ORIGINAL_USERS;
  writeLines(`${dir}/server.conf`, [...ORIGINAL_CONFIG, ...users]);
  if (hasAclFile) writeLines(`${dir}/users.acl`, ORIGINAL_USERS);
}

/** Starts a node without a password on its command line, which would override the cluster's. */
export async function startFromFiles(scope: Scope, dir: string, port: number): Promise<Child> {
  const node = spawnSlotmesh(scope, ["server", "server.conf", "--port", port], { cwd: dir });
  await node.waitForOutput("Ready to accept connections", START_MS);
  return node;
}

/** The host's folder in a deployment, which has the output of `slotmesh init` in init/ and the data in host/. */
export const HOST_FOLDER = "init/hosts/127.0.0.1";
export const PROFILE = "--profile init/admin.profile";

export const startDeployment = (scope: Scope, dir: string, ports: HostPorts): Promise<Child> =>
  startHost(scope, `${dir}/host`, ports, [], `${dir}/${HOST_FOLDER}/slotmesh.conf`);

/** Connects to a deployment as one of the users of `slotmesh init`. */
export async function logIn(
  scope: Scope,
  dir: string,
  port: number,
  username: "admin" | "app",
): Promise<Client> {
  const password = readFileSync(`${dir}/init/${username}.password`, "utf8").trim();
  const client = await Client.open(port, {
    username,
    password,
    tls: { ca: readFileSync(`${dir}/init/ca.crt`) },
  });
  scope.defer(() => client.close());
  return client;
}
