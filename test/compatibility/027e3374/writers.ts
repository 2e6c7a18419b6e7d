// The part of write-data.ts that stores a shard with `cluster-write-acks`, and the directories of `openServer`.
import { equal } from "node:assert/strict";
import { readdirSync, readFileSync, realpathSync, writeFileSync } from "node:fs";
import type { Scope } from "../../support/cleanup.ts";
import { must } from "../../support/client.ts";
import { untilInFile } from "../../support/cluster.ts";
import { isMasterAt, LIST, Shard, type StartServer } from "../../support/clusters/shard.ts";
import { eventually } from "../../support/eventually.ts";
import { freePort } from "../../support/ports.ts";
import { tempDir } from "../../support/temp.ts";
import { OTHER_BOOT_ID, store } from "../stored.ts";
import { type Release, runProgram, startNode } from "../subject.ts";
import { ACKED_FLAGS, EARLY_ELEMENTS, ENDINGS, LATE_ELEMENTS } from "./dataset.ts";

const startRelease: StartServer = (scope, flags, options) => startNode(scope, ["server"], flags, options);

function replaceBootIds(dir: string): void {
  const folder = `${dir}/appendonlydir`;
  for (const file of readdirSync(folder).filter((name) => name.endsWith(".journal"))) {
    const journal = readFileSync(`${folder}/${file}`);
    journal.write(OTHER_BOOT_ID);
    writeFileSync(`${folder}/${file}`, journal);
  }
}

/**
 * Stores a master and two replicas after a planned failover from node-1 to node-2. In the killed shard, node-3 died
 * first and lacks the late elements.
 */
export async function writeAckedShard(release: Release, scope: Scope): Promise<void> {
  for (const ending of ENDINGS) {
    const layout = { replicas: 2, voters: 0, flags: ACKED_FLAGS, starterOf: () => startRelease };
    const shard = await Shard.start(scope, layout);
    const servers = shard.ports.map((port) => shard.serverAt(port));
    const [first, second, third] = [servers[0]!, servers[1]!, servers[2]!];
    await must(first, "RPUSH", LIST, ...EARLY_ELEMENTS);
    await must(second, "CLUSTER", "FAILOVER");
    await eventually(() => isMasterAt(second.port), "the failover");
    await shard.untilHealthy();
    // The journal of nodes.conf contains a hash of that file, which the port placeholders would invalidate.
    for (const server of servers) await untilInFile(server);
    if (ending === "killed") await third.stop("SIGKILL");
    await must(second, "RPUSH", LIST, ...LATE_ELEMENTS);
    for (const server of [second, first, third])
      await server.stop(ending === "killed" ? "SIGKILL" : "SIGTERM");
    for (const [i, { dir }] of servers.entries()) {
      replaceBootIds(dir);
      store(release, `acked/${ending}/node-${i + 1}`, dir, shard.ports);
    }
  }
}

/** Stores the directory of one run of opened.mjs. */
export async function writeOpenedDirectories(release: Release, scope: Scope): Promise<void> {
  for (const ending of ENDINGS) {
    const [dir, port] = [realpathSync(tempDir(scope)), await freePort()];
    const { code, output } = await runProgram(scope, "node", `${import.meta.dir}/opened.mjs`, [
      dir,
      ending,
      port,
    ]);
    equal(code, ending === "killed" ? 137 : 0, output);
    store(release, `opened/${ending}`, dir, [port]);
  }
}
