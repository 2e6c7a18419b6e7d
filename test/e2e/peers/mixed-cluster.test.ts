// Runs a cluster in which every shard has one slotmesh node and one node of a peer. The tests of a peer share the
// cluster and run in order.
import { beforeAll, describe, expect, test } from "bun:test";
import { countSlots, parseView } from "../../../src/admin/node-view.ts";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { changes, type ClusterContents } from "../../support/clusters/cluster-data.ts";
import { ClusterLoad } from "../../support/clusters/cluster-load.ts";
import {
  clusterInfo,
  info,
  PROMPT_REPLICATION,
  untilAgreed,
  untilElectable,
  untilOk,
} from "../../support/cluster.ts";
import { eventually } from "../../support/eventually.ts";
import { tagsFor } from "../../support/load/slots.ts";
import { hasPeer, type PeerName, peerProgram, PEERS, startPeer } from "../../support/peers.ts";
import { fillSlots, readPortableContents } from "../../support/clusters/portable-data.ts";
import { run } from "../../support/process.ts";
import { plain } from "../../support/resp.ts";
import { slotmesh, TESTED_RUNTIME } from "../../support/install/runtimes.ts";
import { type Server, startSlotmesh } from "../../support/servers.ts";
import { DETECTION_MS } from "../../support/timeouts.ts";

interface Member {
  readonly server: Server;
  readonly port: number;
  readonly client: Client;
  readonly id: string;
}

interface Shard {
  master: Member;
  replica: Member;
}

const WAIT_MS = 50_000;
const CONFIG = [
  "cluster-enabled yes",
  "cluster-node-timeout 30000",
  "cluster-allow-replica-migration no",
  ...PROMPT_REPLICATION,
];
/** The peers otherwise ping one random node per second. */
const FAST_GOSSIP = { "cluster-ping-interval": 100 };
const RANGES = [[0, 4999], [5000, 9999], [10_000, 16_383]] as const; // prettier-ignore
const FILLED_SLOTS = [0, 1, 5000, 10_000, 16_383];

async function memberOf(started: Promise<Server>): Promise<Member> {
  const server = await started;
  const client = await server.connect();
  return { server, port: server.port, client, id: await client.text("CLUSTER", "MYID") };
}

const shardIdOf = ({ client }: Member): Promise<string> => client.text("CLUSTER", "MYSHARDID");
const isMaster = async ({ port }: Member): Promise<boolean> =>
  (await info(port, "replication"))["role"] === "master";

async function failOver(shard: Shard): Promise<void> {
  await shard.replica.client.ok("CLUSTER", "FAILOVER");
  await eventually(async () => !(await isMaster(shard.master)), WAIT_MS);
  [shard.master, shard.replica] = [shard.replica, shard.master];
}

/**
 * Valkey rejects SETSLOT if a replica needs over two seconds to acknowledge it, as on a busy machine. valkey-cli
 * then leaves the slot open and exits with 0, so this function fixes the slot and continues.
 */
async function reshardWithCli(peer: PeerName, from: Member, to: Member, count: number): Promise<void> {
  const cli = (command: string, flags = "") =>
    run([
      peerProgram(peer, "cli"),
      ...`--cluster ${command} ${from.server.address} --cluster-yes${flags}`.split(" "),
    ]);
  const countOwned = async () => countSlots(parseView(await to.client.text("CLUSTER", "NODES")).myself.slots);
  const wanted = (await countOwned()) + count;
  for (let attempt = 1, left = count; left > 0; attempt++, left = wanted - (await countOwned())) {
    const flags = ` --cluster-from ${from.id} --cluster-to ${to.id} --cluster-slots ${left}`;
    const { code, output } = await cli("reshard", flags);
    if (peer === "valkey" && output.includes("failed: NOREPLICAS") && attempt <= count) {
      await eventually(async () => (await cli("fix")).code === 0 && (await cli("check")).code === 0, WAIT_MS);
      continue;
    }
    expect({ code, owned: await countOwned() }, output).toEqual({ code: 0, owned: wanted });
  }
}

for (const peer of PEERS)
  describe.skipIf(!hasPeer(peer))(`a mixed cluster with ${peer}`, () => {
    const scope = fileScope();
    /** At first, the masters of `a` and `b` are peers, and the master of `c` is slotmesh. */
    let a: Shard, b: Shard, c: Shard;
    let contents: ClusterContents;
    let shardIds: string[];
    const masters = (): Member[] => [a, b, c].map(({ master }) => master);
    const replicas = (): Member[] => [a, b, c].map(({ replica }) => replica);
    const members = (): Member[] => [...masters(), ...replicas()];
    const portsOf = (some: readonly Member[]): number[] => some.map(({ port }) => port);
    const startTheirs = (): Promise<Member> =>
      memberOf(startPeer(scope, peer, FAST_GOSSIP, { config: CONFIG }));
    const startOurs = (): Promise<Member> => memberOf(startSlotmesh(scope, {}, { config: CONFIG }));
    const tool = (...args: (string | number)[]): ReturnType<typeof run> =>
      run([...slotmesh(TESTED_RUNTIME), ...args.map(String), "--port", String(a.master.port)]);

    async function settle(): Promise<void> {
      await untilAgreed(portsOf(members()));
      await untilOk(portsOf(members()));
      await untilElectable(portsOf(replicas()));
    }

    async function expectData(onePerShard: readonly Member[]): Promise<void> {
      await eventually(async () => {
        expect(changes(contents, await readPortableContents(portsOf(onePerShard)))).toEqual([]);
        expect(await Promise.all(onePerShard.map(shardIdOf))).toEqual(shardIds);
        return true;
      }, "the nodes have the data and the shard IDs");
    }

    /** Also checks that no replica needed a second full sync, which would hide a divergence. */
    async function expectIntact(): Promise<void> {
      await settle();
      await expectData(masters());
      await expectData(replicas());
      let fullSyncs = 0;
      for (const { port, server } of members()) {
        fullSyncs += Number((await info(port, "stats"))["sync_full"]);
        expect(server.child.output.match(/CRITICAL.*|unknown extension type \d\b/g)).toBeNull();
        expect(await clusterInfo(port)).not.toContainAnyKeys([
          "total_cluster_links_refused",
          "total_cluster_messages_unknown",
        ]);
      }
      expect(fullSyncs).toBe(3);
    }

    async function underLoad(work: () => Promise<void>): Promise<void> {
      const load = new ClusterLoad({ ports: portsOf(masters()), clients: 2, slots: FILLED_SLOTS });
      scope.defer(() => load.close());
      await load.start();
      await work();
      expect(await load.stop()).toMatchObject({ errors: 0, lost: 0, stale: 0, wrong: 0 });
      for (const { client } of masters())
        void (await client.pipeline(load.names.map((name) => ["DEL", name]))); // each master redirects the keys of the others
      await expectIntact();
    }

    /** Starts an atomic migration of one slot with the peer's command. */
    const migrateAtomically = (slot: number, from: Member, to: Member): Promise<unknown> =>
      peer === "redis"
        ? to.client.ask("CLUSTER", "MIGRATION", "IMPORT", slot, slot)
        : from.client.ask("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot, slot, "NODE", to.id);

    const untilKeyCount = ({ client }: Member, slot: number, count: number): Promise<true> =>
      eventually(async () => Number(await client.ask("CLUSTER", "COUNTKEYSINSLOT", slot)) === count, WAIT_MS);

    beforeAll(async () => {
      const startShard = async (master: Promise<Member>, replica: Promise<Member>): Promise<Shard> => ({
        master: await master,
        replica: await replica,
      });
      [a, b, c] = await Promise.all([
        startShard(startTheirs(), startOurs()),
        startShard(startTheirs(), startOurs()),
        startShard(startOurs(), startTheirs()),
      ]);
      for (const [i, { client }] of members().entries())
        await client.ok("CLUSTER", "SET-CONFIG-EPOCH", i + 1);
      for (const [i, { client }] of masters().entries())
        await client.ok("CLUSTER", "ADDSLOTSRANGE", ...RANGES[i]!);
      for (const { port } of members().filter((each) => each !== c.master))
        await c.master.client.ok("CLUSTER", "MEET", "127.0.0.1", port);
      await untilAgreed(portsOf(members()));
      await untilOk(portsOf(members()));
      await fillSlots(a.master.port, FILLED_SLOTS);
      contents = await readPortableContents(portsOf(masters()));
      shardIds = await Promise.all(masters().map(shardIdOf));
      for (const { master, replica } of [a, b, c]) await replica.client.ok("CLUSTER", "REPLICATE", master.id);
    });

    test("replicas receive the data and the shard ID of their masters", async () => {
      expect(contents.digests.size).toBeGreaterThan(10 * FILLED_SLOTS.length);
      expect(new Set(shardIds).size).toBe(3);
      await expectIntact();
    });

    test("zones and client addresses reach the nodes that know them", async () => {
      const announcers = peer === "valkey" ? [c.master, a.master] : [c.master];
      const announce = async (zone: string, ip: string, port: number): Promise<void> => {
        for (const { client } of announcers)
          await client.ok(
            "CONFIG",
            "SET",
            "availability-zone",
            zone,
            "cluster-announce-client-ipv4",
            ip,
            "cluster-announce-client-port",
            port,
          );
      };
      const untilListed = async (entry: (member: Member) => unknown[]): Promise<void> => {
        for (const { client } of [...announcers, b.replica])
          await eventually(async () => {
            const listed = ((await client.ask("CLUSTER", "SLOTS")) as unknown[][]).flat();
            expect(listed).toEqual(expect.arrayContaining(announcers.map(entry)));
            return true;
          }, WAIT_MS);
      };
      await announce("west-1", "127.0.0.9", 300);
      await untilListed(({ id }) => ["127.0.0.9", 300, id, ["availability-zone", "west-1"]]);
      await announce("", "", 0);
      await untilListed(({ id, port }) => ["127.0.0.1", port, id, []]);
      // The next tests follow the redirects of every node.
      for (const { client } of members())
        await eventually(
          async () => !String(await client.ask("CLUSTER", "SLOTS")).includes("127.0.0.9"),
          WAIT_MS,
        );
    });

    test("Pub/Sub messages cross the bus in both directions", async () => {
      const [first, last] = tagsFor([0, 16_383]) as [string, string];
      for (const [prefix, from, to, channel] of [
        ["", a.master, c.master, "one"],
        ["", c.master, a.master, "two"],
        ["s", a.master, a.replica, first],
        ["s", c.master, c.replica, last],
      ] as const) {
        const subscriber = await to.server.connect();
        await subscriber.must(`${prefix}subscribe`, channel);
        await from.client.must(`${prefix}publish`, channel, "hello");
        expect(plain((await subscriber.read()).value)).toEqual([`${prefix}message`, channel, "hello"]);
        subscriber.close();
      }
    });

    test("the peer's CLI reshards in both directions", () =>
      underLoad(async () => {
        for (const [from, to, count] of [
          [a, c, 5],
          [c, a, 10],
        ] as const) {
          await reshardWithCli(peer, from.master, to.master, count);
          await untilKeyCount(from.master, 0, 0);
          await expectIntact();
        }
      }));

    test("slotmesh replicas follow an atomic migration between two peers", async () => {
      for (const [from, to] of [
        [a, b],
        [b, a],
      ] as const) {
        expect(await migrateAtomically(1, from.master, to.master)).not.toStartWith("-");
        await untilKeyCount(from.replica, 1, 0);
        await expectIntact();
      }
    });

    test("a slotmesh replica deletes the keys of its master's cancelled import", async () => {
      // The source stops before the ownership transfer.
      const hold = (isHeld: boolean): Promise<void> =>
        peer === "redis"
          ? a.master.client.ok(
              "DEBUG",
              "ASM-FAILPOINT",
              ...(isHeld ? ["migrate-main-channel", "handoff-prep"] : ["", ""]),
            )
          : a.master.client.ok("DEBUG", "SLOTMIGRATION", "PREVENT-PAUSE", Number(isHeld));
      await hold(true);
      await migrateAtomically(1, a.master, b.master);
      await untilKeyCount(b.replica, 1, Number(await a.master.client.ask("CLUSTER", "COUNTKEYSINSLOT", 1)));
      if (peer === "redis") await b.master.client.must("CLUSTER", "MIGRATION", "CANCEL", "ALL");
      else await a.master.client.ok("CLUSTER", "CANCELSLOTMIGRATIONS");
      await untilKeyCount(b.replica, 1, 0);
      await hold(false);
      await expectIntact();
    });

    test("an atomic migration between slotmesh and a peer is refused", async () => {
      const advice = "migrate them key by key";
      expect(await c.master.client.ask("CLUSTER", "MIGRATION", "IMPORT", 1, 1)).toContain(advice);
      expect(
        await c.master.client.ask(
          "CLUSTER",
          "MIGRATESLOTS",
          "SLOTSRANGE",
          16_383,
          16_383,
          "NODE",
          a.master.id,
        ),
      ).toContain(advice);
      await (peer === "redis"
        ? migrateAtomically(16_383, c.master, a.master)
        : migrateAtomically(1, a.master, c.master));
      const status = peer === "redis" ? ["MIGRATION", "STATUS", "ALL"] : ["GETSLOTMIGRATIONS"];
      await eventually(async () => {
        // Redis first logs in with the internal secret, which slotmesh does not accept.
        expect(JSON.stringify(await a.master.client.ask("CLUSTER", ...status))).toContain(
          peer === "redis" ? "AUTH" : advice,
        );
        return true;
      });
      if (peer === "redis") await a.master.client.must("CLUSTER", "MIGRATION", "CANCEL", "ALL");
      await expectIntact();
    });

    test("CLUSTER FLUSHSLOT reaches the replica", async () => {
      const flushed =
        peer === "valkey"
          ? ([
              [c, 12_000],
              [a, 100],
            ] as const)
          : ([[c, 12_000]] as const);
      for (const [{ master, replica }, slot] of flushed) {
        await master.client.ok("SET", tagsFor([slot], "flushed:")[0]!, "x");
        await untilKeyCount(replica, slot, 1);
        await master.client.ok("CLUSTER", "FLUSHSLOT", slot);
      }
      await expectIntact();
    });

    test("status reports the cluster, and rebalance plans key-by-key moves", async () => {
      const status = await tool("status");
      expect(status.code, status.output).toBe(0);
      for (const { port } of members()) expect(status.output).toContain(String(port));
      const { code, output } = await tool("rebalance", "--weight", `${c.master.port}=0`, "--dry-run");
      expect(code, output).toBe(0);
      expect(output).toMatch(new RegExp(`from ${c.master.port} to ${a.master.port}: .* \\(key by key\\)`));
    });

    test("a manual failover to slotmesh loses no write", () => underLoad(() => failOver(a)));

    test("the peer's replicas follow an atomic migration between two slotmesh masters", async () => {
      await a.master.client.ok("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", 1, 1, "NODE", c.master.id);
      await untilKeyCount(a.replica, 1, 0);
      await expectIntact();
    });

    test("a manual failover to the peer loses no write", () => underLoad(() => failOver(c)));

    test("replicas replace killed masters in both directions", async () => {
      // A stall must not promote the replica of a running master.
      for (const { client } of replicas())
        await client.ok("CONFIG", "SET", "cluster-replica-no-failover", "yes");
      for (const { client } of members())
        await client.ok("CONFIG", "SET", "cluster-node-timeout", DETECTION_MS);
      for (const shard of [a, b]) {
        await shard.replica.client.ok(
          "CONFIG",
          "SET",
          "cluster-replica-no-failover",
          "no",
          "cluster-replica-validity-factor",
          0,
        );
        await untilElectable([shard.replica.port]);
        await shard.master.server.stop("SIGKILL");
        await eventually(() => isMaster(shard.replica), WAIT_MS);
        shard.master = shard.replica;
        await untilOk(portsOf(masters()));
        await expectData(masters());
      }
    });
  });
