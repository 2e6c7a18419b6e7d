// Compares the cluster commands and directives that come from Valkey 9.1, on a node that owns every slot.
import { beforeAll, describe, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { hasPeer, startPeer } from "../../support/peers.ts";
import { ownAllSlots, startSlotmesh } from "../../support/servers.ts";

/**
 * Requests are separated by `|` or a newline. A cursor with an empty tag differs on purpose: slotmesh scans the
 * slot to which clients route the cursor, and Valkey scans another one.
 */
const SCRIPTS = {
  CLUSTERSCAN: `set a 1 | sadd b 1 | set c 1 | clusterscan | clusterscan 0 | clusterscan 0 match {a}*
    clusterscan 0 match a | clusterscan 0 match a* | clusterscan 0 match *{a} | clusterscan 0 match {a?}
    clusterscan 0 match {}{a}* | clusterscan 0 match {a}* slot 3 | clusterscan 0 slot 16384 | clusterscan 0 slot
    clusterscan 0 slot 1 slot 2 | clusterscan 0 type foo | clusterscan 0 type none | clusterscan 0 count 0
    clusterscan 0 count x | clusterscan 0 novalues | clusterscan x | clusterscan 1 | clusterscan x foo
    clusterscan 0-{06S}-0 | clusterscan 0-{c}-0 | clusterscan 0-{b}-0 slot 3300 | clusterscan 0-{a}-0 slot 3
    clusterscan 0-{b}-0 match {a}* | clusterscan 0-{a}-0 match {b}* | clusterscan 0-{b}-0 type SET
    clusterscan 0-{b}-0 match [ab] | clusterscan zz-{a}-5 | clusterscan 0-{a}-x | clusterscan -{a}-0
    clusterscan 0-{a}--1 | multi | clusterscan 0-{a}-0 | exec`,
  "CLUSTER FLUSHSLOT": `flushall | mset a 1 {a}2 2 | set b 1 | set c 1 | cluster flushslot | cluster flushslot x
    cluster flushslot 16384 | cluster flushslot 1 x | cluster flushslot 1 sync x | cluster flushslot 1
    cluster flushslot 15495 async | dbsize | watch b | cluster flushslot 3300 sync | multi | get b | exec
    multi | cluster flushslot 7365 | get c | set c 2 | exec | keys * | flushall`,
  "REPLICATE NO ONE and SETSLOT TIMEOUT": `cluster replicate No oNe | cluster setslot 1 stable timeout 0
    cluster setslot 1 node x timeout 10 | cluster setslot x stable timeout 10 | cluster myshardid x`,
  directives: `config get cluster-manual-failover-timeout | config set cluster-manual-failover-timeout 0
    config set cluster-announce-client-ipv4 ::1 | config set cluster-announce-client-ipv6 127.0.0.1
    config set cluster-announce-client-port 65536 | config get cluster-announce-client-tls-port
    config set availability-zone west cluster-announce-client-ipv4 127.0.0.9 cluster-announce-client-port 7
    cluster slots | config get cluster-databases`,
};

describe.skipIf(!hasPeer("valkey"))("Valkey's cluster commands", () => {
  const scope = fileScope();
  let clients: Client[];
  beforeAll(async () => {
    const flags = { "cluster-enabled": "yes" };
    const servers = await Promise.all([startSlotmesh(scope, flags), startPeer(scope, "valkey", flags)]);
    await Promise.all(servers.map(ownAllSlots));
    clients = await Promise.all(servers.map((server) => server.connect()));
  });

  async function expectSame(request: string, part = /.*/s): Promise<void> {
    const replies = await Promise.all(clients.map((client) => client.reply(...request.trim().split(" "))));
    const [ours, theirs] = replies.map(
      ({ raw }) => part.exec(raw.toString().replaceAll(/[0-9a-f]{40}/g, "ID"))![0],
    );
    expect(ours, request).toBe(theirs);
  }

  test.each(Object.entries(SCRIPTS))("%s", async (_, script) => {
    for (const request of script.split(/[|\n]/)) await expectSame(request);
  });

  test("the zone appears in HELLO, INFO and CLUSTER SHARDS", async () => {
    await expectSame("config set availability-zone east");
    await expectSame("hello", /availability.*/s);
    await expectSame("info server", /availability.*/);
    await expectSame("cluster shards", /health.*east/s);
  });

  test("the first cursor of every slot is the same", async () => {
    const requests = Array.from({ length: 16_384 }, (_, slot) => ["CLUSTERSCAN", 0, "SLOT", slot]);
    const [ours, theirs] = await Promise.all(clients.map((client) => client.pipeline(requests)));
    expect(ours!.map(({ raw }) => raw.toString())).toEqual(theirs!.map(({ raw }) => raw.toString()));
  });
});
