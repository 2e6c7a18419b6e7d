// Real nodes that all restart at another address find each other through the system resolver. The simulator
// covers the other cases.
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { fileScope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import { ownAllSlots, startSlotmesh } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";
import { TestCa } from "../../support/tls.ts";

const scope = fileScope();
const OLD_IP = "127.0.0.21";

test("a replica finds its master by hostname after both have moved, with TLS and a bus secret", async () => {
  const tls = new TestCa(tempDir(scope)).issue();
  const flags = {
    "cluster-enabled": "yes",
    "cluster-announce-hostname": "localhost",
    "cluster-bus-secret": "a-secret-of-sufficient-length",
    "tls-cluster": "yes",
    "tls-replication": "yes",
  };
  const atOldIp = { ...flags, bind: `127.0.0.1 ${OLD_IP}`, "cluster-announce-ip": OLD_IP };
  const old = await Promise.all([0, 1].map(() => startSlotmesh(scope, atOldIp, { tls })));
  await ownAllSlots(old[0]!);
  const clients = await Promise.all(old.map((server) => server.connect()));
  const masterId = await clients[0]!.text("CLUSTER", "MYID");
  await clients[1]!.ok("CLUSTER", "MEET", OLD_IP, old[0]!.port);
  await eventually(
    () => clients[1]!.ok("CLUSTER", "REPLICATE", masterId).then(() => true),
    "the replica knows its master",
  );
  const saved = (): string => old.map(({ dir }) => readFileSync(join(dir, "nodes.conf"), "utf8")).join("");
  const count = (ip: string): number =>
    saved()
      .split("\n")
      .filter((line) => line.includes(` ${ip}:`) && line.includes(",localhost ")).length;
  await eventually(() => count(OLD_IP) === 4, "both nodes have saved both hostnames");
  await Promise.all(old.map((server) => server.stop("SIGTERM")));

  const [master, replica] = await Promise.all(
    old.map(async ({ dir, port }) => (await startSlotmesh(scope, flags, { tls, dir, port })).connect()),
  );
  await eventually(() => master!.ok("SET", "key", "value").then(() => true), "the master accepts a write");
  await eventually(async () => (await replica!.ask("DBSIZE")) === 1, "the replica has the write");
  expect(await replica!.text("INFO", "replication")).toContain("master_host:127.0.0.1");
  await eventually(() => count("127.0.0.1") === 4, "both nodes have saved both new addresses");
});
