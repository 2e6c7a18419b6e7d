// Tests every finding of `slotmesh doctor` from both sides of its threshold, on surveys that are built by hand.
import { describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { diagnose } from "../../../../src/admin/doctor/diagnosis.ts";
import type { NodeFacts, DoctorSurvey } from "../../../../src/admin/doctor/facts.ts";
import { FINDING_IDS, type FindingId, type Severity } from "../../../../src/admin/doctor/model.ts";
import { openUsersIn, settingsIn } from "../../../../src/admin/doctor/node-reader.ts";
import { healthOf } from "../../../../src/admin/health/health.ts";
import { type NodeLine, splitSlots } from "../../../../src/admin/node-view.ts";
import { COMMANDS } from "../../../../src/cli/command-line/commands.ts";
import { reportText } from "../../../../src/cli/doctor/texts.ts";
import { MODULE_TYPES } from "../../../../src/rdb/module-types.ts";
import { ROOT } from "../../../support/servers.ts";

type Values = Record<string, string | number | undefined>;
type Change = Omit<Partial<NodeFacts>, "info" | "settings"> & { info?: Values; settings?: Values };
/** By node name. `all` applies to every node. */
type Changes = Record<string, Change>;

/** A word is a shard, and a letter is a node's host. The first node of a shard is its master. */
const SAFE = "ab bc ca";
const INFO = { slotmesh_version: "1.0.0", aof_enabled: 1, used_memory: 100, maxclients: 100 };
const SETTINGS = { bind: "10.0.0.1", masterauth: "(secret)", "cluster-bus-secret": "(secret)", save: "" };

const fields = (...layers: (Values | undefined)[]): Map<string, string> =>
  new Map(
    Object.entries<Values[string]>(Object.assign({}, ...layers)).flatMap(([name, value]) =>
      value === undefined ? [] : [[name, String(value)] as const],
    ),
  );

const healthAtOffset = (offset: number, indexing = 0) =>
  healthOf(
    fields({ master_repl_offset: offset, search_number_of_active_indexes_indexing: indexing }),
    fields({ master_repl_offset: 100 }),
  );

const view = ({
  signature = "agreed",
  memberIds = [] as string[],
  suspects = [] as string[],
  openSlots = [] as number[],
}): Change => ({
  view: {
    signature,
    memberIds,
    suspects,
    myself: { openSlots, migratingSlots: [], slots: [] } as unknown as NodeLine,
  },
});

/** The node `a:2` is the node of the second shard on host `a`. A second one on that host is `a:2x`. */
function cluster(layout: string, changes: Changes = {}): DoctorSurvey {
  const shards = layout.split(" ");
  const ranges = splitSlots(shards.length);
  const nodes = shards.flatMap((shard, i) =>
    Array.from(shard, (host, position): NodeFacts => {
      const id = `${host}:${i + 1}${shard.indexOf(host) < position ? "x" : ""}`;
      const isMaster = position === 0;
      const { all, [id]: own } = changes;
      const facts = {
        id,
        address: id,
        host,
        domain: host,
        domainName: host,
        isAlive: true,
        flags: new Set<string>(),
        masterId: isMaster ? undefined : `${shard[0]}:${i + 1}`,
        hasSlots: isMaster,
        slots: isMaster ? [ranges[i]!] : [],
        rejected: [],
        openUsers: [],
        ...view({}),
        ...all,
        ...own,
        info: fields(INFO, { master_link_status: isMaster ? undefined : "up" }, all?.info, own?.info),
        settings: fields(SETTINGS, all?.settings, own?.settings),
      };
      const unread = { info: undefined, settings: undefined, view: undefined, openUsers: undefined };
      return facts.failure === undefined ? facts : Object.assign(facts, unread);
    }),
  );
  return { isCluster: true, nodes, isAnonymous: false, redisCli: "redis-cli" };
}

const GUARDED_BUS = { "cluster-bus-secret": "", "cluster-bus-port-protected-mode": "yes" };
const PINNED_INDEX = { search_number_of_indexes: 1, search_number_of_indexes_outside_db0: 1 };
const safe = (changes: Changes): DoctorSurvey => cluster(SAFE, changes);
const info = (name: string, values: Values): DoctorSurvey => safe({ [name]: { info: values } });
const setting = (name: string, values: Values): DoctorSurvey => safe({ [name]: { settings: values } });
const standalone = (values: Values): DoctorSurvey => ({
  ...cluster("a", { all: { hasSlots: false, slots: [], info: { role: "master", ...values } } }),
  isCluster: false,
});
const acks = (layout: string, needed: number, changes: Changes = {}): DoctorSurvey =>
  cluster(layout, { all: { settings: { "cluster-write-acks": needed } }, ...changes });
const certificate = (role: string, days: number): DoctorSurvey =>
  safe({ "a:1": { certificateDays: new Map([[role, days]]) } });
/** @param names the names in the certificate of each host */
function certified(names: Record<string, string[]>, endpoint = "ip"): DoctorSurvey {
  const survey = safe({ all: { settings: { "cluster-preferred-endpoint-type": endpoint } } });
  for (const node of survey.nodes)
    Object.assign(node, { hostname: `${node.host}.test`, certifiedNames: names[node.host] });
  return survey;
}
const open = (user: string, settings: Values = {}): DoctorSurvey =>
  safe({ "a:1": { openUsers: [user], settings } });
const sized = (usedBytes: number, replica: Values): DoctorSurvey =>
  safe({ "a:1": { info: { used_memory: usedBytes, maxmemory: 10_000 } }, "b:1": { info: replica } });
const resident = (bytes: number, secondProcess = 2): DoctorSurvey =>
  safe({
    all: { info: { total_system_memory: 1000, used_memory_rss: 400, process_id: 1 } },
    "a:3": { info: { used_memory_rss: bytes - 400, process_id: secondProcess } },
  });
const lacking = (isCertain: boolean): DoctorSurvey => ({
  ...safe({}),
  typeGaps: [{ address: "b:1", types: MODULE_TYPES, isCertain }],
});

const pinned = (changes: Changes): DoctorSurvey =>
  safe({ all: { info: { cluster_pinned_databases: 15 } }, ...changes });

const lru = (exempt?: string): Values => ({
  maxmemory_policy: "allkeys-lru",
  maxmemory_exempt_databases: exempt,
});
const evicting = (values: Values): DoctorSurvey => pinned({ "a:1": WITH_DATABASE, "b:2": { info: values } });

const UNPINNED: Change = { info: { cluster_pinned_databases: undefined } };
const WITH_DATABASE: Change = { info: { role: "master", db1: "keys=3,expires=0" } };
const DOWN: Change = { failure: { kind: "unreachable", reason: "no answer" } };
const FAILED: Change = { ...DOWN, isAlive: false };
const SUSPECTED: Change = { ...DOWN, flags: new Set(["fail?"]) };
const DENIED: Change = { failure: { kind: "denied", reason: "WRONGPASS" } };
const UNLINKED: Change = { info: { master_link_status: "down" } };
const NO_FAILOVER: Change = { flags: new Set(["nofailover"]) };
const UNSAVED: Change = { info: { in_sync_rules: "slotmesh", cluster_config_last_write_status: "err" } };
const waitingFor = (ids: string): Change => ({ info: { in_sync_waiting_for: ids } });
const ALL = "a:1 a:3 b:1 b:2 c:2 c:3";
const FULL = { maxmemory: 100 };

/** A survey, and the finding's severity and nodes. Without them, the survey must not have the finding. */
type Case = readonly [name: string, survey: DoctorSurvey, severity?: Severity, nodes?: string];

const CASES: Record<FindingId, readonly Case[]> = {
  "host-down": [
    ["all its nodes", safe({ "b:1": DOWN, "b:2": DOWN }), "serious", "b:1 b:2"],
    ["a host with a spare replica", cluster("abcd bca cab", { "d:1": DOWN }), "warning", "d:1"],
    ["one of its nodes", safe({ "b:1": DOWN })],
    [
      "a node that is loading",
      safe({ "b:1": DOWN, "b:2": { failure: { kind: "unreachable", reason: "LOADING data" } } }),
    ],
    ["nodes that reject the login", safe({ "b:1": DENIED, "b:2": DENIED })],
  ],
  "certificate-mismatch": [
    ["another host's certificate", certified({ a: ["a"], b: ["b"], c: [] }), "serious", "c:2 c:3"],
    [
      "another host's name",
      certified({ a: ["a.test"], b: [], c: ["c.test"] }, "hostname"),
      "serious",
      "b:1 b:2",
    ],
    [
      "names, but redirections to addresses",
      certified({ a: ["a.test"], b: ["b.test"], c: ["c.test"] }),
      "warning",
      ALL,
    ],
    ["one certificate without names", certified({ a: [], b: [], c: [] }), "warning", ALL],
    ["names", certified({ a: ["a.test"], b: ["b.test"], c: ["c.test"] }, "hostname")],
    ["addresses", certified({ a: ["a"], b: ["b"], c: ["c"] })],
  ],
  "cluster-down": [
    ["state fail", safe({ "b:2": { clusterInfo: fields({ cluster_state: "fail" }) } }), "serious", "b:2"],
    ["state ok", safe({ all: { clusterInfo: fields({ cluster_state: "ok" }) } })],
  ],
  "slots-uncovered": [
    ["one slot", safe({ "a:1": { slots: [{ start: 1, end: 5460 }] } }), "serious", ALL],
    ["the owner is down", safe({ "a:1": DOWN })],
  ],
  "shard-waiting": [
    ["an unlisted replica", safe({ "a:1": FAILED, "b:1": waitingFor("a:1") }), "serious", "a:1"],
    ["a restarted master", safe({ "a:1": waitingFor("b:1"), "b:1": DOWN }), "serious", "b:1"],
    ["the node has returned", safe({ "a:1": waitingFor("b:1") })],
    [
      "another replica is listed",
      cluster("abc bca cab", {
        "a:1": FAILED,
        "b:1": waitingFor("a:1"),
        "c:1": { info: { in_sync_status: "listed" } },
      }),
    ],
  ],
  "redis-rules": [
    ["Redis's rules", info("a:1", { in_sync_rules: "redis" }), "warning", "a:1"],
    ["the directive", info("all", { in_sync_rules: "async" })],
    ["slotmesh's rules", info("all", { in_sync_rules: "slotmesh" })],
  ],
  "replica-unlisted": [
    [
      "it has yet to join",
      safe({ "b:1": { health: healthOf(fields({ in_sync_joining: 1 })) } }),
      "warning",
      "b:1",
    ],
    ["it is barred", safe({ "b:1": { health: healthOf(fields({ in_sync_status: "unlisted" })) } })],
  ],
  "failover-blocked": [
    ["no replica runs", safe({ "a:1": FAILED, "b:1": DOWN }), "serious", "a:1"],
    ["a replica runs", safe({ "a:1": FAILED })],
    ["the nodes still reach the master", safe({ "a:1": DOWN, "b:1": DOWN })],
    [
      "half of the masters",
      cluster("ac bd cb da", { "a:1": FAILED, "b:2": SUSPECTED }),
      "serious",
      "a:1 b:2",
    ],
    ["the replica cannot save a promise", safe({ "a:1": FAILED, "b:1": UNSAVED }), "serious", "a:1"],
    ["another replica can", cluster("abc bca cab", { "a:1": FAILED, "b:1": UNSAVED })],
  ],
  "node-unreachable": [
    ["a master", safe({ "a:1": DOWN }), "serious", "a:1"],
    ["a replica", safe({ "b:1": DOWN }), "warning", "b:1"],
    ["a node that rejects the login", safe({ "a:1": DENIED })],
  ],
  "node-suspected": [
    ["a node that answers", safe({ "a:1": view({ suspects: ["b:2"] }) }), "warning", "b:2"],
    ["a node that is down", safe({ "a:1": view({ suspects: ["b:2"] }), "b:2": DOWN })],
  ],
  "views-differ": [
    ["the minority is named", safe({ "a:1": view({ signature: "other" }) }), "warning", "a:1"],
    ["a node without a view", safe({ "a:1": DOWN })],
  ],
  "slots-open": [
    ["one slot", safe({ "a:1": view({ openSlots: [7] }) }), "warning", "a:1"],
    ["none", safe({})],
  ],
  "single-domain": [
    ["one host", cluster("aa aa aa"), "serious", "a:1 a:1x a:2 a:2x a:3 a:3x"],
    ["three hosts in one zone", safe({ all: { domain: "zone" } }), "serious", ALL],
    ["two hosts", cluster("ab aa aa")],
  ],
  "shard-in-one-domain": [
    ["both nodes", cluster("aa bc cb"), "serious", "a:1 a:1x"],
    ["the third node is down", cluster("aab bc cb", { "b:1": DOWN }), "serious", "a:1 a:1x"],
    ["the third node is disconnected", cluster("aab bc cb", { "b:1": UNLINKED }), "serious", "a:1 a:1x"],
    ["the third node works", cluster("aab bc cb")],
    ["a single domain is reported once", cluster("aa aa aa")],
  ],
  "majority-in-one-domain": [
    ["2 of 3", cluster("ab ac bc"), "serious", "a:1 a:2"],
    ["2 of 4", cluster("ab ac bc ca"), "serious", "a:1 a:2"],
    ["2 of 5", cluster("ab ac bc ba ca")],
  ],
  "shard-shares-domain": [
    ["a third domain is unused", cluster("aab bca cab"), "warning", "a:1 a:1x"],
    ["all domains are used", cluster("aabc bca cab")],
  ],
  "too-few-masters": [
    ["two", cluster("ab ba"), "serious", "a:1 b:2"],
    ["three", safe({})],
  ],
  "no-replica": [
    ["none", cluster("a bc ca"), "serious", "a:1"],
    ["it is down", safe({ "b:1": DOWN }), "serious", "a:1"],
    ["it is flagged FAIL", safe({ "b:1": { isAlive: false } }), "serious", "a:1"],
    ["it is disconnected", safe({ "b:1": UNLINKED }), "serious", "a:1"],
    ["it may not be elected", safe({ "b:1": NO_FAILOVER }), "serious", "a:1"],
    ["a standalone master", standalone({ connected_slaves: 0 }), "serious", "a:1"],
    ["a standalone master with a replica", standalone({ connected_slaves: 1 })],
    ["another one may be elected", cluster("abc bc ca", { "b:1": NO_FAILOVER })],
    ["it rejects the login", safe({ "b:1": DENIED })],
    ["a spare master", cluster("abc bc ca", { "c:1": { masterId: undefined } })],
  ],
  "replica-lacks-type": [
    ["it does not know the commands", lacking(true), "serious", "b:1"],
    ["it could not be asked", lacking(false), "warning", "b:1"],
    ["no gap", safe({})],
  ],
  "databases-not-pinned": [
    ["all nodes have the directive", pinned({})],
    ["the databases are empty", pinned({ "b:1": UNPINNED }), "warning", "b:1"],
    [
      "a node has fewer databases",
      pinned({ "b:1": { info: { cluster_pinned_databases: 3 } } }),
      "warning",
      "b:1",
    ],
    ["a database has keys", pinned({ "a:1": WITH_DATABASE, "b:1": UNPINNED }), "serious", "b:1"],
  ],
  "database-stranded": [
    ["keys on the owner", pinned({ "a:1": WITH_DATABASE })],
    ["Valkey's sharded databases", safe({ "b:2": WITH_DATABASE })],
    ["keys on another master", pinned({ "b:2": WITH_DATABASE }), "warning", "b:2"],
  ],
  "database-evictable": [
    ["noeviction", evicting({ maxmemory_policy: "noeviction" })],
    ["no pinned databases", info("a:1", lru())],
    [
      "nothing is exempt or in use yet",
      pinned({ all: { info: { cluster_pinned_databases: 15, ...lru() } } }),
      "warning",
      ALL,
    ],
    ["a volatile policy", evicting({ maxmemory_policy: "volatile-ttl" }), "warning", "b:2"],
    ["other databases are exempt", evicting(lru("2,11")), "warning", "b:2"],
    ["the database in use is exempt", evicting(lru("1,2"))],
  ],
  "writes-refused": [
    ["1 of 2 replicas", acks("ab bca cab", 2), "serious", "a:1"],
    ["a barred replica", acks(SAFE, 1, { "b:1": NO_FAILOVER }), "serious", "a:1"],
    ["a Redis replica", acks(SAFE, 1, { "b:1": { info: { slotmesh_version: undefined } } })],
    ["min-replicas-to-write", setting("a:1", { "min-replicas-to-write": 2 }), "serious", "a:1"],
    ["2 of 2 replicas", acks("abc bca cab", 2)],
  ],
  "writes-at-risk": [
    ["as many replicas as acks", acks("ab bca cab", 1), "serious", "a:1"],
    ["two of three nodes on a host", acks("abb bca cab", 1), "serious", "a:1"],
    ["one replica more", acks("abc bca cab", 1)],
    ["no acks", acks(SAFE, 0)],
  ],
  "fewer-replicas": [
    ["1 where most have 2", cluster("ab bca cab"), "warning", "a:1"],
    ["2 where most have 1", cluster("abc bc ca")],
  ],
  "replica-disconnected": [
    ["link down", safe({ "b:1": UNLINKED }), "warning", "b:1"],
    ["full sync", info("b:1", { master_link_status: "down", master_sync_in_progress: 1 }), "warning", "b:1"],
    ["link up", safe({})],
  ],
  "replica-lagging": [
    ["one byte", safe({ "b:1": { health: healthAtOffset(99) } }), "warning", "b:1"],
    ["no byte", safe({ "b:1": { health: healthAtOffset(100) } })],
  ],
  "indexes-building": [
    ["one index", safe({ "b:1": { health: healthAtOffset(100, 1) } }), "warning", "b:1"],
    ["no index", safe({ "b:1": { health: healthAtOffset(100) } })],
  ],
  "memory-low": [
    ["79%", info("a:1", { ...FULL, used_memory: 79 })],
    ["80%", info("a:1", { ...FULL, used_memory: 80 }), "warning", "a:1"],
    ["89%", info("a:1", { ...FULL, used_memory: 89 }), "warning", "a:1"],
    ["90%", info("a:1", { ...FULL, used_memory: 90 }), "serious", "a:1"],
    ["buffers do not count", info("a:1", { ...FULL, mem_not_counted_for_evict: 21 })],
    ["the ceiling is lower", info("a:1", { maxmemory: 1000, memory_headroom: 0 }), "serious", "a:1"],
    ["a cache", info("a:1", { ...FULL, maxmemory_policy: "allkeys-lru" }), "note", "a:1"],
    [
      "expiring keys can be evicted",
      info("a:1", { ...FULL, maxmemory_policy: "volatile-lru", db0: "keys=9,expires=1,avg_ttl=0" }),
      "warning",
      "a:1",
    ],
    [
      "no key can be evicted",
      info("a:1", { ...FULL, maxmemory_policy: "volatile-lru", db0: "keys=9,expires=0,avg_ttl=0" }),
      "serious",
      "a:1",
    ],
    [
      "a cache beside exempt keys",
      info("a:1", { ...FULL, ...lru("1"), db0: "keys=9", db1: "keys=9" }),
      "note",
      "a:1",
    ],
    ["only exempt keys", info("a:1", { ...FULL, ...lru("1"), db1: "keys=9" }), "serious", "a:1"],
    ["a replica ignores maxmemory", info("b:1", FULL)],
  ],
  "replica-too-small": [
    ["79%", sized(790, { maxmemory: 1000 })],
    ["80%", sized(800, { maxmemory: 1000 }), "warning", "b:1"],
    ["90%", sized(900, { maxmemory: 1000 }), "serious", "b:1"],
    ["a cache", sized(900, { maxmemory: 1000, maxmemory_policy: "allkeys-lru" }), "warning", "b:1"],
    [
      "a cache with a low ceiling",
      sized(900, { memory_ceiling: 1100, memory_headroom: 900, maxmemory_policy: "allkeys-lru" }),
      "serious",
      "b:1",
    ],
    ["equal limits", sized(9999, { maxmemory: 10_000 })],
  ],
  "host-memory-low": [
    ["79%", resident(799)],
    ["80%", resident(800), "warning", "a:1 a:3"],
    ["90%", resident(900), "serious", "a:1 a:3"],
    ["nodes in one process", resident(900, 1)],
  ],
  "clients-near-limit": [
    ["89%", info("a:1", { connected_clients: 89 })],
    ["90%", info("a:1", { connected_clients: 90 }), "warning", "a:1"],
  ],
  "persistence-failing": [
    "aof_last_write",
    "aof_last_bgrewrite",
    "rdb_last_bgsave",
    "cluster_config_last_write",
  ].flatMap((name): Case[] => [
    [`${name} err`, info("b:1", { [`${name}_status`]: "err" }), "serious", "b:1"],
    [`${name} ok`, info("b:1", { [`${name}_status`]: "ok" })],
  ]),
  "no-persistence": [
    ["neither", info("a:1", { aof_enabled: 0 }), "warning", "a:1"],
    ["only save points", safe({ all: { info: { aof_enabled: 0 }, settings: { save: "60 1" } } })],
    ["only the AOF", safe({})],
  ],
  "snapshots-only": [
    ["no AOF", safe({ "a:1": { info: { aof_enabled: 0 }, settings: { save: "60 1" } } }), "note", "a:1"],
    ["both", setting("all", { save: "60 1" })],
  ],
  "certificate-expiring": [
    ["30 days", certificate("server", 30)],
    ["29 days", certificate("server", 29), "warning", "a:1"],
    ["7 days", certificate("client", 7), "warning", "a:1"],
    ["6 days", certificate("ca", 6), "serious", "a:1"],
    ["expired", certificate("server", -1), "serious", "a:1"],
  ],
  "no-authentication": [
    ["the default user", open("default"), "serious", "a:1"],
    ["another user", open("app", { "protected-mode": "yes" }), "warning", "a:1"],
    ["protected mode", open("default", { "protected-mode": "yes" }), "note", "a:1"],
    ["loopback", open("default", { bind: "127.0.0.11 -::1" }), "note", "a:1"],
    ["loopback and more", open("default", { bind: "127.0.0.1 *" }), "serious", "a:1"],
    ["a plaintext port", open("default", { port: 7000, "tls-auth-clients": "yes" }), "serious", "a:1"],
    ["only client certificates", open("default", { port: 0, "tls-auth-clients": "yes" })],
    [
      "no ACL LIST, no login",
      { ...safe({ "a:1": { openUsers: undefined } }), isAnonymous: true },
      "serious",
      "a:1",
    ],
    ["no ACL LIST, but a login", safe({ "a:1": { openUsers: undefined } })],
  ],
  "bus-unprotected": [
    ["no secret", setting("a:1", { "cluster-bus-secret": "" }), "warning", "a:1"],
    ["TLS", setting("all", { "cluster-bus-secret": "", "tls-cluster": "yes" })],
    ["loopback", setting("all", { "cluster-bus-secret": "", bind: "127.0.0.11" })],
    ["protected mode", open("default", { ...GUARDED_BUS, "protected-mode": "yes" })],
    ["no protected mode", open("default", { ...GUARDED_BUS, "protected-mode": "no" }), "warning", "a:1"],
  ],
  "no-masterauth": [
    ["a master", setting("a:1", { masterauth: "" }), "warning", "a:1"],
    ["no password is needed", open("default", { masterauth: "" })],
    ["no replicas", cluster("a b c", { all: { settings: { masterauth: "" } } })],
    [
      "certificates",
      setting("all", { masterauth: "", "tls-replication": "yes", "tls-auth-clients-user": "CN" }),
    ],
  ],
  "indexes-missing": [
    [
      "a replica",
      safe({
        all: { info: { search_number_of_indexes: 1 } },
        "c:2": { info: { search_number_of_indexes: undefined } },
      }),
      "warning",
      "c:2",
    ],
    [
      "masters and a replica",
      safe({ "a:1": { info: { search_number_of_indexes: 1 } } }),
      "warning",
      "b:1 b:2 c:3",
    ],
    ["equal numbers", info("all", { search_number_of_indexes: 2 })],
    [
      "indexes of a pinned database on one shard",
      safe({ "a:1": { info: PINNED_INDEX }, "b:1": { info: PINNED_INDEX } }),
    ],
  ],
  "indexes-out-of-memory": [
    ["one index", info("a:1", { search_number_of_indexes_out_of_memory: 1 }), "warning", "a:1"],
    ["none", info("a:1", { search_number_of_indexes_out_of_memory: 0 })],
  ],
  "settings-differ": [
    ...(
      [
        ["async-replication", "serious"],
        ["cluster-write-acks", "serious"],
        ["cluster-node-timeout", "warning"],
        ["appendonly", "warning"],
        ["maxmemory-policy", "warning"],
        ["timeout", "note"],
        ...["port", "tls-port", "dir", "bind", "logfile", "tls-cert-file", "cluster-announce-hostname"].map(
          (name) => [name],
        ),
        ...["availability-zone", "cluster-host-state", "replicaof", "maxmemory", "memory-ceiling"].map(
          (name) => [name],
        ),
        ...["maxmemory-clients", "lua-write-limit"].map((name) => [name]),
        ["requirepass"],
      ] as [string, Severity?][]
    ).map(([name, severity]): Case => {
      const survey = safe({ all: { settings: { [name]: 0 } }, "b:1": { settings: { [name]: 1 } } });
      return severity === undefined ? [name, survey] : [name, survey, severity, "b:1"];
    }),
    ["a directive that only one node has", setting("a:1", { "cluster-write-acks": 0 })],
    [
      "a minor setting of another version",
      safe({
        all: { settings: { hz: 10 } },
        "a:1": { settings: { hz: 20 }, info: { slotmesh_version: "2.0.0" } },
      }),
    ],
  ],
  "users-differ": [
    ["one node", safe({ "c:2": { differingUsers: ["app"] } }), "serious", "c:2"],
    ["none", safe({})],
  ],
  "versions-differ": [
    ["one node", info("c:2", { slotmesh_version: "1.0.1" }), "warning", "c:2"],
    ["an unknown version", safe({ "c:2": DOWN })],
  ],
  "not-checked": [
    ["a denied request", safe({ "a:1": { rejected: ["CONFIG GET"] } }), "warning", "a:1"],
    ["a denied login", safe({ "a:1": DENIED }), "warning", "a:1"],
    ["an unseen certificate", setting("a:1", { "tls-port": 7000 }), "warning", "a:1"],
    [
      "a seen one",
      safe({ all: { settings: { "tls-port": 7000 }, certificateDays: new Map([["server", 99]]) } }),
    ],
  ],
  standalone: [
    ["cluster mode is off", standalone({}), "note", "a:1"],
    ["a cluster of one node", cluster("a")],
  ],
};

describe.each([...FINDING_IDS])("%s", (id) => {
  for (const [name, survey, severity, nodes] of CASES[id])
    test(`${name}: ${severity ?? "no finding"}`, () => {
      const found = diagnose(survey).findings.filter((finding) => finding.id === id);
      expect(found.map((finding) => [finding.severity, finding.nodes.join(" ")])).toEqual(
        severity === undefined ? [] : [[severity, nodes!]],
      );
    });
});

test("every finding has cases on both sides, and a row in the docs with its severities", () => {
  const docs = readFileSync(`${ROOT}docs/operators/doctor.md`, "utf8");
  const rows = Array.from(docs.matchAll(/^\| `([a-z-]+)` +\| ([a-z, ]+?) +\|/gm), ([, id, severities]) => [
    id,
    new Set([undefined, ...severities!.split(", ")]),
  ]);
  expect(rows).toEqual(FINDING_IDS.map((id) => [id, new Set(CASES[id].map(([, , severity]) => severity))]));
});

test("remedies name only commands and flags that exist", () => {
  const findings = Object.values(CASES).flatMap((cases) =>
    cases.flatMap(([, each]) => diagnose(each).findings),
  );
  const commands = findings.flatMap(({ remedy }) =>
    Array.from(remedy.matchAll(/slotmesh (?!reloads)([a-z-]+)(?: [A-Z_:]+)?(?: --([a-z-]+))?/g)),
  );
  expect(commands.length).toBeGreaterThan(50);
  for (const [, name, flag] of commands)
    expect(COMMANDS).toHaveProperty(flag === undefined ? [name!] : [name!, "flags", flag]);
});

test.each([
  ["always", "Start the node with its data."],
  ["everysec", "Wait for a replica to take over"],
])("with appendfsync %s, the remedy for a master that is down begins: %s", (appendfsync, remedy) => {
  const { findings } = diagnose(safe({ all: { settings: { appendfsync } }, "a:1": DOWN }));
  expect(findings.find(({ id }) => id === "node-unreachable")?.remedy).toContain(remedy);
});

test("a shard that waits names the nodes, and recover", () => {
  const survey = cluster("abc bca cab", { "a:1": waitingFor("b:1 c:1"), "b:1": DOWN, "c:1": DOWN });
  expect(diagnose(survey).findings[0]).toMatchObject({
    message: expect.stringContaining("the shard of a:1 waits for b:1 and c:1"),
    remedy: expect.stringMatching(/^Start the missing nodes .* slotmesh recover a:1/),
  });
});

test("with in-sync lists, a master that is down may start at once", () => {
  const remedies = remediesOf(
    safe({ all: { info: { in_sync_rules: "slotmesh", aof_enabled: 0 } }, "a:1": DOWN }),
  );
  expect(remedies).toContain("Start the node with its data.");
  expect(remedies).not.toMatch(/Wait for|TAKEOVER/);
});

test("a safe cluster has no finding, and only a serious finding clears ok", () => {
  expect(diagnose(safe({}))).toMatchObject({ ok: true, findings: [], domains: { length: 3 } });
  expect(diagnose(certificate("server", 7)).ok).toBe(true);
  const { ok, findings } = diagnose(
    safe({ "b:1": DOWN, "a:1": { openUsers: ["default"], settings: { bind: "::1" } } }),
  );
  expect([ok, findings.map(({ severity }) => severity)]).toEqual([false, ["serious", "warning", "note"]]);
});

test("the findings of 120 nodes are grouped into one screen", () => {
  const all = { openUsers: ["default"], info: { aof_enabled: 0, maxmemory: 100 } };
  const report = diagnose(cluster(Array(20).fill("aa bb cc").join(" "), { all }));
  const text = reportText(report);
  expect(text).toContain("60 shards have all working nodes in one failure domain (a, b, c)");
  expect(text).toContain(" and 112 more\n");
  expect(text.split("\n").length).toBeLessThan(25);
});

test("text from nodes is escaped and shortened", () => {
  const hostile = `\u001b[2J\nserious forged${"x".repeat(5000)}`;
  const report = diagnose(
    safe({
      all: { settings: { "ignore-warnings": "" } },
      "a:1": {
        settings: { "ignore-warnings": hostile },
        differingUsers: [hostile],
        domainName: "\u202ezone",
      },
      "b:1": { failure: { kind: "unreachable", reason: hostile }, address: "\u0007:1" },
    }),
  );
  const text = reportText(report);
  expect(text.split("\\x1b[2J\\x0aserious forged")).toHaveLength(4);
  expect(text.length).toBeLessThan(3000);
  expect(`${text.replaceAll("\n", "")}${report.domains.map(({ name }) => name)}`).toMatch(/^[ -~]+$/);
});

test("the settings keep no secret, no alias and no unknown directive", () => {
  const reply = "requirepass a primaryauth b masterauth b cluster-bus-secret c module.token d hz 10".split(
    " ",
  );
  expect(Object.fromEntries(settingsIn([...reply, "tls-key-file-pass", ""]))).toEqual({
    requirepass: "(secret)",
    masterauth: "(secret)",
    "cluster-bus-secret": "(secret)",
    hz: "10",
    "tls-key-file-pass": "",
  });
});

test("a user is open if it is enabled, needs no password and may do more than a health check", () => {
  expect(
    openUsersIn([
      "user default on nopass ~* &* +@all",
      "user disabled off nopass ~* +@all",
      "user nopass on #abc ~* +@all",
      "user probe on nopass -@all +ping +hello",
      "user selector on nopass -@all (~a* -@all +get)",
    ]),
  ).toEqual(["default", "selector"]);
});

test("a host that is down comes first, and the other remedies defer to it", () => {
  const [first, ...others] = diagnose(safe({ "b:1": DOWN, "b:2": DOWN })).findings;
  expect(first).toMatchObject({
    message: "Host b is down: none of its nodes answers.",
    remedy: expect.stringContaining("A lost host"),
  });
  expect(others.map(({ id }) => id)).toContain("no-replica");
  for (const { remedy } of others) expect(remedy).toStartWith("Resolve host-down first.");
  expect(diagnose(safe({ "b:1": DOWN, "b:2": DOWN, "c:2": DOWN, "c:3": DOWN })).findings[0]).toMatchObject({
    message: expect.stringContaining("Hosts b, c are down"),
    remedy: expect.stringContaining("slotmesh recover a:1 --backup"),
  });
});

const GAP: Change = { slots: [{ start: 1, end: 5460 }] };
const remediesOf = (survey: DoctorSurvey): string =>
  diagnose(survey)
    .findings.map(({ remedy }) => remedy)
    .join("\n");

test.each([
  ["a node is down", safe({ "a:1": GAP, "b:1": DOWN })],
  ["a node rejects the login", safe({ "a:1": GAP, "b:1": DENIED })],
  ["a replica knows a forgotten master", safe({ "a:1": GAP, "b:1": view({ memberIds: ["d:1"] }) })],
  ["databases are pinned", pinned({ "a:1": GAP, "b:2": view({ openSlots: [7] }) })],
])("redis-cli --cluster fix is not advised for slots without a master if %s", (_, survey) => {
  expect(remediesOf(safe({ "a:1": GAP }))).toContain("--cluster fix");
  expect(remediesOf(survey)).not.toContain("--cluster fix");
  expect(remediesOf(survey)).toContain("slotmesh recover");
});

test("a remedy names the choice that deletes no keys", () => {
  expect(remediesOf(info("a:1", { search_number_of_indexes_out_of_memory: 1 }))).toContain("_FORCEKEEPDOCS");
  const all = { settings: { "maxmemory-policy": "allkeys-lru" } };
  expect(remediesOf(safe({ all, "a:1": { settings: { "maxmemory-policy": "noeviction" } } }))).toContain(
    "Choose noeviction",
  );
});

test.each<[Values, string]>([
  [{}, "A failover loses no acknowledged write. With cluster-write-acks 1, each is on at least 2 nodes."],
  [{}, "loses no acknowledged write"],
  [
    { "cluster-write-acks": 0 },
    "loses no acknowledged write. A master without in-sync replicas keeps writing",
  ],
  [{ "async-replication": "yes" }, "can lose the latest acknowledged writes. async-replication no"],
  [{ "async-replication": undefined }, "can lose the latest acknowledged writes. min-replicas-to-write"],
  [{ "cluster-node-timeout": 15_000 }, "about 15 to 24 s (cluster-node-timeout 15000)"],
  [{ appendfsync: "everysec" }, "about the last second of writes. appendfsync always"],
  [{ appendfsync: "no" }, "that the kernel has not flushed"],
  [{ "no-appendfsync-on-rewrite": "yes" }, "since a running save or rewrite began"],
  [{ appendonly: "no" }, "can lose all its keys"],
  [{ "maxmemory-policy": "volatile-lru" }, "evicts keys"],
  [{ "aof-timestamp-enabled": "no" }, "restore --until cannot"],
])("with %j on one node, the report has: %s", (settings, text) => {
  const strict = {
    appendonly: "yes",
    appendfsync: "always",
    "async-replication": "no",
    "cluster-write-acks": 1,
    "cluster-node-timeout": 2000,
  };
  expect(reportText(diagnose(safe({ all: { settings: strict }, "a:1": { settings } })))).toContain(text);
});

test("the remedy for an evictable database starts with the nodes that lack the directive", () => {
  const remedyOf = (changes: Changes) => {
    const all = {
      info: { cluster_pinned_databases: 15, ...lru("2") },
      settings: { "maxmemory-exempt-databases": "2" },
    };
    const { findings } = diagnose(safe({ all, "a:1": WITH_DATABASE, ...changes }));
    return findings.find(({ id }) => id === "database-evictable")?.remedy;
  };
  expect(remedyOf({})).toMatch(/^Exempt .* maxmemory-exempt-databases "1 2"$/);
  expect(remedyOf({ "b:1": { settings: { "maxmemory-exempt-databases": undefined } } })).toStartWith(
    "First replace b:1 ",
  );
});
