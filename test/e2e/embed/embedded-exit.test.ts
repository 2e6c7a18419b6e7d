// Checks that a program can exit after it stops an embedded node that has joined a cluster.
import { expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { freePort } from "../../support/ports.ts";
import { run } from "../../support/process.ts";
import { ROOT, startSlotmesh } from "../../support/servers.ts";

const scope = fileScope();

/**
 * A program that joins a cluster and then stops its node. The program first waits, because a node reconnects
 * a bus link immediately only if the link has been open for a while. No such reconnect may happen after
 * `stop()`, or the new socket would keep the process alive.
 */
const SCRIPT = `
import { startServer } from "${ROOT}src/embed/index.ts";
import { Client } from "${ROOT}test/support/client.ts";
const [port, peer] = process.argv.slice(-2);
const server = await startServer({ port: Number(port), config: { "cluster-enabled": "yes" } });
const client = await Client.open(server.port);
await client.ok("CLUSTER", "MEET", "127.0.0.1", peer);
client.close();
await Bun.sleep(1500);
await server.stop();
`;

test("the process exits after stopping a node that has a peer in another process", async () => {
  const peer = await startSlotmesh(scope);
  const ended = await run([process.execPath, "-e", SCRIPT, String(await freePort()), String(peer.port)]);
  expect(ended.code, ended.output).toBe(0);
});
