// Tests the `cluster-announce-*` directives. Peers and clients see the announced address, and see the real
// address again once the directive is cleared.
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { ownAllSlots, type Server, startSlotmesh, startRedis7 } from "../../support/servers.ts";

const scope = fileScope();

/**
 * Returns a node's address as reported by CLUSTER NODES, CLUSTER SLOTS and CLUSTER SHARDS on `client`'s
 * server.
 */
async function reportedAddresses(client: Client, id: string): Promise<string[]> {
  const nodes = await client.text("CLUSTER", "NODES");
  const line = nodes.split("\n").find((each) => each.startsWith(id)) ?? "";
  const slots = JSON.stringify(await client.ask("CLUSTER", "SLOTS"));
  const shards = JSON.stringify(await client.ask("CLUSTER", "SHARDS"));
  const host = /^\[\[0,16383,\["([^"]*)",(\d+)/.exec(slots);
  const shard = new RegExp(`"${id}","port",(\\d+),"ip","([^"]*)"`).exec(shards);
  return [line.split(" ")[1] ?? "", `${host?.[1]}:${host?.[2]}`, `${shard?.[2]}:${shard?.[1]}`];
}

async function meet(server: Server, peer: Client): Promise<void> {
  await peer.ok("CLUSTER", "MEET", "127.0.0.1", server.port);
}

test("clearing the announced address restores the real one, with a redis-server peer", async () => {
  const server = await startSlotmesh(scope);
  await ownAllSlots(server);
  const client = await server.connect();
  const id = await client.text("CLUSTER", "MYID");
  const peer = await (await startRedis7(scope, { "cluster-enabled": "yes" })).connect();
  await meet(server, peer);
  const untilBothReport = (
    ip: string,
    port = server.port,
    busPort = server.port + 10_000,
    name = "",
  ): Promise<unknown> =>
    eventually(async () => {
      const wanted = [`${ip}:${port}@${busPort}${name}`, `${ip}:${port}`, `${ip}:${port}`];
      const reported = [await reportedAddresses(client, id), await reportedAddresses(peer, id)];
      return reported.every((each) => JSON.stringify(each) === JSON.stringify(wanted));
    }, `both nodes report ${ip}:${port}`);
  const file = (): string => readFileSync(join(server.dir, "nodes.conf"), "utf8");
  await untilBothReport("127.0.0.1");
  // Do not announce a different bus port. The peer would try to connect to that port and lose its link to
  // this node.
  await client.ok("CONFIG", "SET", "cluster-announce-ip", "127.0.0.9", "cluster-announce-port", 7);
  await client.ok("CONFIG", "SET", "cluster-announce-hostname", "nine.example");
  await untilBothReport("127.0.0.9", 7, server.port + 10_000, ",nine.example");
  await eventually(() => file().includes("127.0.0.9:7@"), "nodes.conf contains the announced address");
  await client.ok("CONFIG", "SET", "cluster-announce-ip", "", "cluster-announce-port", 0);
  await client.ok("CONFIG", "SET", "cluster-announce-hostname", "");
  await untilBothReport("127.0.0.1");
  await eventually(
    () => !/127\.0\.0\.9|nine/.test(file()),
    "nodes.conf no longer contains the announced address",
  );
});

test("CONFIG SET rejects addresses that would corrupt nodes.conf or INFO", async () => {
  const server = await startSlotmesh(scope);
  const client = await server.connect();
  for (const name of ["cluster-announce-ip", "replica-announce-ip"]) {
    for (const ip of ["10.0.0.9,x", "10.0.0.9 x", "10.0.0.9\nx", '10.0.0.9"', "10.0.0.9\u00e9"]) {
      expect(await client.ask("CONFIG", "SET", name, ip)).toBe(
        `-ERR CONFIG SET failed (possibly related to argument '${name}') - Addresses may only contain ` +
          "alphanumeric characters, hyphens, underscores, dots, colons or percent signs",
      );
    }
  }
  await client.ok("CONFIG", "SET", "cluster-announce-ip", "fe80::1%eth_0.x-y");
  const id = await client.text("CLUSTER", "MYID");
  await server.stop("SIGTERM");
  const restarted = await (await startSlotmesh(scope, {}, { dir: server.dir })).connect();
  expect(await restarted.text("CLUSTER", "MYID")).toBe(id);
});

test("CLUSTER MEET accepts a host name", async () => {
  const flags = { "cluster-enabled": "yes" };
  const [server, peer] = await Promise.all([startSlotmesh(scope, flags), startSlotmesh(scope, flags)]);
  const client = await server.connect();
  const refusal = await client.ask("CLUSTER", "MEET", "nobody.invalid", peer.port);
  expect(String(refusal)).toContain(`Invalid node address specified: nobody.invalid:${peer.port}`);
  await client.ok("CLUSTER", "MEET", "localhost", peer.port);
  const other = await peer.connect();
  const haveMet = async (): Promise<boolean> =>
    (await other.text("CLUSTER", "NODES")).split("\n").length === 3;
  await eventually(haveMet, "the two nodes know each other");
});
