// Runs the commands of docs/operators/migrating.md against a cluster of each peer, under client load.
import { expect, test } from "bun:test";
import { readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { Scope } from "../../support/cleanup.ts";
import { changes } from "../../support/clusters/cluster-data.ts";
import { ClusterLoad, type Report } from "../../support/clusters/cluster-load.ts";
import { createWithCli, info, untilAgreed, untilOk, untilReplicating } from "../../support/cluster.ts";
import { hasPeer, type PeerName, peerProgram, PEERS, startPeer } from "../../support/peers.ts";
import { fillSlots, readPortableContents } from "../../support/clusters/portable-data.ts";
import { slotmesh, TESTED_RUNTIME } from "../../support/install/runtimes.ts";
import { redisCli, ROOT } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";
import { parseSteps, Terminal } from "../../support/install/transcript.ts";
import { variants } from "../../support/repetitions.ts";

const GUIDE_MS = 400_000;
/** Without `cluster-ping-interval`, the peers need up to half the node timeout to agree on each change. */
const FLAGS = { "cluster-enabled": "yes", "cluster-ping-interval": 200 };

/** Opens a shell in which `redis-cli` and `redis-server` are the peer's programs. */
async function openTerminal(scope: Scope, peer: PeerName): Promise<Terminal> {
  const bin = tempDir(scope);
  const script = (name: string, command: string): void =>
    writeFileSync(`${bin}/${name}`, `#!/bin/sh\nexec ${command}\n`, { mode: 0o755 });
  symlinkSync(peerProgram(peer, "cli"), `${bin}/redis-cli`);
  // A process title would overwrite the environment variable by which the cleanup finds the server.
  script(
    "redis-server",
    `'${peerProgram(peer, "server")}' "$@" --set-proc-title no --cluster-ping-interval ${FLAGS["cluster-ping-interval"]}`,
  );
  // The guide's six machines share this one's cores, so simultaneous warm-ups could time out a failover.
  const serverFlags = '$([ "$1" = server ] && echo --warm-up no)';
  script("slotmesh", `'${slotmesh(TESTED_RUNTIME).join("' '")}' "$@" ${serverFlags}`);
  const terminal = await Terminal.open(scope, [
    [7001, 6],
    [8001, 6],
    [9001, 3],
  ]);
  await terminal.run({ command: `export PATH='${bin}':$PATH`, input: [], output: [] }, "once");
  return terminal;
}

function expectNoFailure({ errorTexts, findings }: Report, when: string): void {
  expect({ errorTexts, findings }, when).toEqual({ errorTexts: {}, findings: [] });
}

async function followGuide(scope: Scope, peer: PeerName): Promise<void> {
  const terminal = await openTerminal(scope, peer);
  const ports = (first: number, length: number): number[] =>
    Array.from({ length }, (_, i) => terminal.port(first + i));
  const old = ports(7001, 6);
  await createWithCli(await Promise.all(old.map((port) => startPeer(scope, peer, FLAGS, { port }))), 1);
  await untilAgreed(old);
  await untilOk(old);
  await untilReplicating(ports(7004, 3));
  for (const port of old)
    await redisCli(["-p", port, "ACL", "SETUSER", "app", "on", ">secret", "~*", "+@read"]);
  await fillSlots(old[0]!, [0, 8000, 16_000]);
  const contents = await readPortableContents(ports(7001, 3));
  expect(contents.digests.size).toBeGreaterThan(30);
  const load = new ClusterLoad({ ports: old, clients: 3 });
  scope.defer(() => load.close());
  await load.start();

  const newMasters = [ports(8001, 3), ports(9001, 3)];
  for (const step of parseSteps(readFileSync(`${ROOT}docs/operators/migrating.md`, "utf8"))) {
    if (step.command.includes("shutdown")) {
      // The clients leave the removed nodes: reading every key follows every redirection.
      await load.pause();
      expectNoFailure(load.report, "before the removed nodes stop");
      await load.verify();
      load.resume();
      const masters = newMasters.shift()!;
      expect(changes(contents, await readPortableContents(masters))).toEqual([]);
      for (const port of masters) {
        expect(await info(port, "replication")).toMatchObject({ role: "master" });
        expect(await redisCli(["-p", port, "AUTH", "app", "secret"])).toBe("OK\n");
      }
    }
    await terminal.run(step, "once");
    expectNoFailure(load.report, `after $ ${step.command}`);
  }
  expect(newMasters).toEqual([]);
  await untilAgreed(ports(9001, 3));
  const report = await load.stop();
  expectNoFailure(report, "at the end");
  expect(report.writes).toBeGreaterThan(0);
}

// mixed-cluster.test.ts covers the same operations with both peers.
for (const peer of variants(PEERS, 0))
  test.skipIf(!hasPeer(peer))(
    `the guide moves a ${peer} cluster to slotmesh and back`,
    async () => {
      const scope = new Scope();
      try {
        await followGuide(scope, peer);
      } finally {
        await scope.close();
      }
    },
    GUIDE_MS,
  );
