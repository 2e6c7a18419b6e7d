// Tests a node that cannot save nodes.conf. The node must keep serving, log the error, reject configuration
// changes, and recover when the file can be written again.
import { expect, test } from "bun:test";
import { mkdirSync, readFileSync, rmdirSync, symlinkSync } from "node:fs";
import { parseNodesConf } from "../../../src/cluster/nodes-conf.ts";
import { fileScope } from "../../support/cleanup.ts";
import { untilInFile } from "../../support/cluster.ts";
import { eventually } from "../../support/eventually.ts";
import { startSlotmesh, type Server } from "../../support/servers.ts";

const scope = fileScope();
const tempFilePath = (server: Server): string => `${server.dir}/nodes.conf.tmp-${server.child.pid}`;

/** Starts a master that owns all slots, and waits until no write to nodes.conf is pending. */
async function startMaster(): Promise<Server> {
  const server = await startSlotmesh(scope, { "cluster-enabled": "yes" });
  const client = await server.connect();
  await client.ok("CLUSTER", "ADDSLOTSRANGE", 0, 16383);
  await untilInFile(server);
  return server;
}

test("cluster configuration changes are rejected until nodes.conf can be saved again", async () => {
  const server = await startMaster();
  const client = await server.connect();
  const file = `${server.dir}/nodes.conf`;
  const saved = readFileSync(file, "utf8");
  mkdirSync(tempFilePath(server)); // a directory at this path makes every write of the temporary file fail

  const before = await client.text("CLUSTER", "INFO");
  const error = "ERR error saving the cluster node config: ";
  for (const request of [["BUMPEPOCH"], ["DELSLOTS", "5"], ["SAVECONFIG"], ["RESET", "HARD"]] as const) {
    const reply = await client.ask("CLUSTER", ...request);
    expect(String(reply)).toContain(error);
  }
  expect(await client.text("CLUSTER", "INFO")).toBe(before);
  expect(await client.text("INFO", "cluster")).toContain("cluster_config_last_write_status:err");
  await server.child.waitForOutput("Cannot save the cluster configuration file: ");
  await client.ok("SET", "k", "v");
  expect(readFileSync(file, "utf8")).toBe(saved);

  rmdirSync(tempFilePath(server));
  expect(String(await client.ask("CLUSTER", "BUMPEPOCH"))).toBe("BUMPED 1");
  expect(await client.text("INFO", "cluster")).toContain("cluster_config_last_write_status:ok");
  await server.child.waitForOutput("can be saved again");
  expect(parseNodesConf(readFileSync(file, "utf8")).currentEpoch).toBe(1);
  expect(server.child.isRunning).toBe(true);
});

test("the node retries the save after a transient failure", async () => {
  const server = await startMaster();
  const client = await server.connect();
  symlinkSync("/dev/full", tempFilePath(server)); // only the next write fails with ENOSPC
  const reply = String(await client.ask("CLUSTER", "BUMPEPOCH"));
  expect(reply).toContain("ERR error saving the cluster node config: No space left on device");
  const status = async (): Promise<boolean> =>
    (await client.text("INFO", "cluster")).includes("cluster_config_last_write_status:ok");
  await eventually(status, "nodes.conf is saved");
  const { nodes, currentEpoch } = parseNodesConf(readFileSync(`${server.dir}/nodes.conf`, "utf8"));
  expect([nodes.length, currentEpoch]).toEqual([1, 0]);
});

test("a new node does not start if it cannot save nodes.conf", async () => {
  const attempt = startSlotmesh(scope, {
    "cluster-enabled": "yes",
    "cluster-config-file": "/dev/full/nodes.conf",
  });
  expect(attempt).rejects.toThrow(/(can't update cluster config file|Can't open) \/dev\/full\/nodes\.conf/);
  await attempt.catch(() => {});
});
