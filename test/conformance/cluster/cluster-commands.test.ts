// Runs fixed lists of CLUSTER subcommands against redis-server and slotmesh and compares the replies, first
// on a single node and then on a master with a replica. The lists cover the argument checks, and also the
// commands that change the configuration, which the random requests in cluster.test.ts avoid.
import { expect, test } from "bun:test";
import { CommandLink } from "../../../src/client/command-link.ts";
import { join } from "../../../src/local-cluster/join.ts";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { namePorts } from "../../support/ports.ts";
import { printable, printRequest, type Argument } from "../../support/resp.ts";
import { startRedis, startSubject, subjectIsRedis, type Flags, type Server } from "../../support/servers.ts";
import { comparableText } from "../harness/node-text.ts";

const scope = fileScope();

/**
 * Placeholder for the ID of the node that receives the request. The two-node tests use `$MASTER` and
 * `$REPLICA`.
 */
const ME = "$ME";
const UNKNOWN_ID = "0123456789abcdef0123456789abcdef01234567";

/** Requests are separated by `|` or a newline, and arguments by spaces. `''` is the empty string. */
const script = `
cluster | cluster nosuch | cluster '' | CLUSTER MyId x | cluster help x
cluster info | cluster nodes | cluster slots | cluster shards | cluster links | cluster myid
cluster meet | cluster meet a | cluster meet 127.0.0.1 abc | cluster meet 127.0.0.1 7000 x
cluster meet f,o 7000 | cluster meet 127.0.0.1 0 | cluster meet 127.0.0.1 -1 | cluster meet 127.0.0.1 70000
cluster meet 127.0.0.1 60000 | cluster meet 127.0.0.1 7000 0 | cluster meet 127.0.0.1 7000 70000
cluster MeeT 127.0.0.1 7000 1 2 | cluster meet f,o abc x | cluster meet '' 7000 | cluster meet 127.0.0.1 07000
cluster meet ::g 7000 | cluster meet 127.0.0.1 +7000
cluster addslots | cluster addslots x | cluster addslots 1 x 1 | cluster addslots 16384 | cluster addslots -1
cluster addslots 5 5 | cluster addslots 5 99999 | cluster addslots 1 2 3 | cluster addslots 4 1
cluster addslots 6 6 1 | cluster addslots '' | cluster addslots 9.0 | cluster addslots 99999999999999999999
cluster delslots 1 7 | cluster delslots 1 1 | cluster delslots x | cluster delslots 1 | cluster addslots 1
cluster nodes | cluster slots | cluster shards | cluster info
cluster addslotsrange 1 | cluster addslotsrange 1 2 3 | cluster addslotsrange 1 2 | cluster addslotsrange 9 5
cluster addslotsrange 10 20 15 25 | cluster addslotsrange 10 20 x 3 | cluster addslotsrange 1 2 x 3
cluster addslotsrange 10 20 5 16384 | cluster addslotsrange 20 30 40 35 | cluster addslotsrange 2 1 x 3
cluster addslotsrange x 1 | cluster addslotsrange 10 20 | cluster addslotsrange 30 30 | cluster nodes
cluster delslotsrange 19 22 | cluster delslotsrange 10 12 12 14 | cluster delslotsrange 10 12 x y
cluster delslotsrange 10 | cluster delslotsrange 10 20 2 | cluster delslotsrange 12 14 | cluster slots
cluster setslot 1 | cluster setslot 1 x | cluster setslot x migrating aa | cluster setslot 1 migrating
cluster setslot 1 stable x | cluster setslot 1 STABLE | cluster setslot 1 migrating ${UNKNOWN_ID}
cluster setslot 7 migrating ${UNKNOWN_ID} | cluster setslot 1 importing ${UNKNOWN_ID}
cluster setslot 7 importing ${UNKNOWN_ID} | cluster setslot 7 node ${UNKNOWN_ID} | cluster setslot 7 node
cluster setslot 7 foo bar baz | cluster setslot 99999 importing $ME | cluster setslot -1 stable
cluster setslot 1 migrating $ME | cluster setslot 7 importing $ME | cluster nodes | cluster setslot 7 node $ME
cluster nodes | cluster setslot 1 stable | cluster nodes
cluster countkeysinslot x | cluster countkeysinslot -1 | cluster countkeysinslot 16384
cluster countkeysinslot 5 | cluster countkeysinslot 99999999999999999999 | cluster countkeysinslot
cluster getkeysinslot x 1 | cluster getkeysinslot 1 x | cluster getkeysinslot -1 x | cluster getkeysinslot -1 1
cluster getkeysinslot 1 -1 | cluster getkeysinslot 1 0 | cluster getkeysinslot 16384 5 | cluster getkeysinslot 1 1
cluster keyslot | cluster keyslot a | cluster keyslot a b | cluster keyslot {a}b | cluster keyslot a{}b
cluster keyslot {{a}}b | cluster keyslot '' | cluster keyslot 123456789
cluster forget abc | cluster forget $ME | cluster forget ${UNKNOWN_ID} | cluster forget $MEx
cluster replicate abc | cluster replicate $ME | cluster replicas abc | cluster replicas $ME | cluster slaves $ME
cluster slaves x | cluster count-failure-reports x | cluster count-failure-reports $ME
cluster failover | cluster failover x | cluster failover FORCE | cluster FAILOVER force x | cluster failover takeover
cluster set-config-epoch x | cluster set-config-epoch -1 | cluster set-config-epoch 99999999999999999999
cluster set-config-epoch 0 | cluster bumpepoch | cluster bumpepoch | cluster set-config-epoch 5 | cluster info
cluster saveconfig | cluster saveconfig x | cluster reset x | cluster ReSet hard soft | cluster flushslots x
cluster flushslots | cluster nodes | cluster reset soft | cluster nodes | cluster addslotsrange 0 16383
cluster reset | cluster nodes | cluster info | cluster addslots 1 | cluster links x | cluster nodes x
asking | asking x | readonly | readonly x | readwrite | readwrite x | cluster shards | cluster slots
`;

const requests = parse(script);

function parse(text: string): readonly (readonly string[])[] {
  return text
    .split(/[|\n]/)
    .map((line) => line.trim())
    .filter(Boolean)
    .map((line) => line.split(/\s+/).map((word) => (word === "''" ? "" : word)));
}

async function startBoth(flags: Flags): Promise<readonly [theirs: Server, ours: Server]> {
  const strict = subjectIsRedis() ? {} : { "cluster-solo": "no" };
  return await Promise.all([startRedis(scope, flags), startSubject(scope, { ...flags, ...strict })]);
}

/** Sends a request and returns the reply, with placeholders for the node's ID, port and bus port. */
async function normalizedReply(
  client: Client,
  server: Server,
  id: string,
  request: readonly string[],
): Promise<string> {
  const args: Argument[] = request.map((word) => word.replace(ME, id));
  const { raw } = await client.reply(...args);
  // Mask the cluster state and size, because each node recomputes them on its own timer.
  const text = printable(raw, 100_000)
    .replaceAll(id, ME)
    .replace(/^([$=])\d+(.*)cluster_state:[a-z]+/, "$1N$2cluster_state:…")
    .replace(/cluster_size:\d+/, "cluster_size:…");
  // Mask the lengths of bulk strings that contain a port, because the ports may have different numbers of
  // digits.
  return namePorts(text, server.port).replaceAll(/([$=])\d+(?=\\r\\n(txt:)?[^$*]*PORT)/g, "$1N");
}

for (const mode of ["yes", "no"] as const) {
  for (const protocol of [2, 3] as const) {
    test(`a single node replies to CLUSTER subcommands as Redis does (cluster-enabled ${mode}, RESP${protocol})`, async () => {
      const servers = await startBoth({ "cluster-enabled": mode });
      const [theirs, ours] = await Promise.all(
        servers.map(async (server) => {
          const client = await server.connect({ protocol });
          const id = mode === "yes" ? String(await client.ask("CLUSTER", "MYID")) : UNKNOWN_ID;
          return { client, server, id };
        }),
      );
      const ask = ({ client, server, id }: NonNullable<typeof theirs>, request: readonly string[]) =>
        normalizedReply(client, server, id, request);
      for (const [i, request] of requests.entries()) {
        const expected = await ask(theirs!, request);
        expect(await ask(ours!, request), `step ${i}: ${printRequest(request)}`).toBe(expected);
      }
    }, 60_000);
  }
}

// --- A master and its replica ---------------------------------------------------------------------------------

/** The requests for each of the two nodes. The master has one key, in slot 15495. */
const pairScript = {
  replica: `
cluster slots | cluster shards | cluster nodes | cluster myid | cluster replicas $MASTER | cluster replicas $REPLICA
cluster slaves $MASTER | cluster count-failure-reports $MASTER | cluster links
cluster setslot x foo | cluster setslot 1 stable | cluster setslot 99999 migrating $MASTER
cluster forget $MASTER | cluster replicate $REPLICA | cluster addslots 1 | cluster addslots 16384
cluster delslots 1 1 | cluster set-config-epoch 5 | cluster set-config-epoch x | cluster flushslots
get a | readonly | get a | set a b | mget a c | readwrite | get a | asking | get a
cluster getkeysinslot 15495 10 | cluster countkeysinslot 15495 | cluster keyslot a
cluster failover x | cluster failover takeover x | cluster reset foo | cluster saveconfig`,
  master: `
cluster slots | cluster shards | cluster nodes | cluster myid | cluster replicas $MASTER | cluster slaves $REPLICA
cluster replicate $REPLICA | cluster replicate $MASTER | cluster forget $MASTER | cluster forget $REPLICA$REPLICA
cluster setslot 1 migrating $REPLICA | cluster setslot 1 importing $REPLICA | cluster setslot 1 node $REPLICA
cluster setslot 15495 node $REPLICA | cluster failover | cluster failover force | cluster reset | cluster reset hard
cluster flushslots | cluster addslotsrange 1 5 | cluster set-config-epoch 9 | cluster links | cluster bumpepoch
get a | asking | get a | mget a c | cluster setslot 7 migrating $MASTER | cluster nodes | cluster setslot 7 stable
cluster delslots 7 | cluster slots | cluster nodes | cluster addslots 7 | cluster nodes`,
} as const;

interface Pair {
  readonly servers: Readonly<Record<"master" | "replica", Server>>;
  readonly ids: Readonly<Record<"master" | "replica", string>>;
}

async function startPair(start: (flags: Flags) => Promise<Server>): Promise<Pair> {
  const flags = { "cluster-enabled": "yes", "repl-diskless-sync-delay": 0 };
  const [master, replica] = await Promise.all([start(flags), start(flags)]);
  if (master === undefined || replica === undefined) throw new Error("a server did not start");
  const target = ({ port }: Server) => ({ host: "127.0.0.1", port });
  const links = await Promise.all([master, replica].map((server) => CommandLink.open(target(server), 5000)));
  try {
    await join(links, { masters: 1, timeoutMs: 30_000 });
    await links[0]!.text("SET", "a", "b");
    expect(await links[0]!.ask("WAIT", 1, 30_000)).toBe(1);
    // The full sync may have included the first write. This one makes the replica's offset non-zero.
    await links[0]!.text("SET", "a", "b");
    const knowsReplica = async (link: CommandLink): Promise<boolean> =>
      (JSON.stringify(await link.ask("CLUSTER", "SLOTS")).match(/"127\.0\.0\.1"/g)?.length ?? 0) === 2;
    for (const link of links) {
      // CLUSTER SLOTS omits a replica until the cluster bus has reported a replication offset for it.
      await eventually(() => knowsReplica(link), "CLUSTER SLOTS lists the replica");
    }
    const [masterId, replicaId] = await Promise.all(links.map((link) => link.text("CLUSTER", "MYID")));
    return { servers: { master, replica }, ids: { master: masterId!, replica: replicaId! } };
  } finally {
    for (const link of links) link.close();
  }
}

function comparable(raw: Uint8Array, { servers, ids }: Pair): string {
  const nodes = (["master", "replica"] as const).map(
    (role) => [role, { id: ids[role], port: servers[role].port }] as const,
  );
  return comparableText(raw, nodes);
}

async function runScript(
  pair: Pair,
  role: "master" | "replica",
  protocol: 2 | 3,
): Promise<readonly string[]> {
  const client = await pair.servers[role].connect({ protocol });
  const replies: string[] = [];
  for (const request of parse(pairScript[role])) {
    const args = request.map((word) =>
      word.replaceAll("$MASTER", pair.ids.master).replaceAll("$REPLICA", pair.ids.replica),
    );
    const { raw } = await client.reply(...args);
    replies.push(`${printRequest(request)}\n${comparable(raw, pair)}`);
  }
  client.close();
  return replies;
}

test("a master and its replica reply to CLUSTER subcommands as Redis does", async () => {
  const [theirs, ours] = await Promise.all([
    startPair((flags) => startRedis(scope, flags)),
    startPair((flags) => startSubject(scope, flags)),
  ]);
  // Test the replica first. The master's script changes the configuration, and the replica learns of that at
  // an unpredictable time.
  for (const role of ["replica", "master"] as const) {
    for (const protocol of [2, 3] as const) {
      const expected = await runScript(theirs, role, protocol);
      expect(await runScript(ours, role, protocol), `${role}, RESP${protocol}`).toEqual([...expected]);
    }
  }
}, 60_000);
