// The part of write-data.ts that stores JSON documents, Bloom filters and search indexes: in a solo node, in a host
// and in a backup.
import { equal } from "node:assert/strict";
import { rmSync } from "node:fs";
import type { Scope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { tempDir } from "../../support/temp.ts";
import { apply } from "../dataset.ts";
import { store } from "../stored.ts";
import { commandRunner, type Release, rewriteAof, startNode } from "../subject.ts";
import { BASE_COMMANDS, INCREMENT_COMMANDS, OTHER_DATABASES } from "./dataset.ts";
import { hostPorts, startHost } from "./host.ts";

/** Stores a dump.rdb and an AOF of a node that is in cluster mode without slots or peers. */
export async function writeSoloNode(release: Release, scope: Scope): Promise<void> {
  const server = await startNode(scope, ["server"], { appendonly: "yes" });
  const client = await server.connect();
  const [before, after] = OTHER_DATABASES;
  await apply(client, [["SELECT", before.database], before.command, ["SELECT", 0], ...BASE_COMMANDS]);
  await rewriteAof(client);
  await apply(client, [...INCREMENT_COMMANDS, ["SELECT", after.database], after.command, ["SAVE"]]);
  await server.stop();
  store(release, "solo", server.dir, [server.port]);
}

/** Stores the directory of a host with two nodes after `slotmesh config set`, and a backup of that host. */
export async function writeHost(release: Release, scope: Scope): Promise<void> {
  const [dir, backup, ports] = [tempDir(scope), `${tempDir(scope)}/backup`, await hostPorts()];
  const host = await startHost(scope, dir, ports);
  const proxy = await Client.open(ports.proxy);
  await apply(proxy, BASE_COMMANDS);
  for (const port of ports.nodes) {
    const node = await Client.open(port);
    await rewriteAof(node).finally(() => node.close());
  }
  await apply(proxy, INCREMENT_COMMANDS);
  proxy.close();
  const exits = commandRunner(scope);
  await exits(0, `config set hz 20 --port ${ports.nodes[0]} --yes`);
  await exits(0, `backup 127.0.0.1:${ports.nodes[0]} ${backup}`);
  equal((await host.stop()).code, 0);
  rmSync(`${dir}/proxy.yml`); // it contains a path, and each start writes it again
  store(release, "host", dir, ports.nodes);
  store(release, "backup", backup);
}
