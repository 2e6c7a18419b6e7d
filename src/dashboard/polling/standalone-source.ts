// Reads the topology of a standalone server and its replicas. No node stores a list of members, so the source
// follows the replication links that each node reports, in both directions.
import { ALL_SLOTS, isUnjoined, viewOf } from "../../admin/node-view.ts";
import { addressText } from "../../client/address.ts";
import type { CommandLink } from "../../client/command-link.ts";
import { readInfo } from "../../client/info.ts";
import { processMs } from "../../io/clock.ts";
import { type Info, numberedIn, numberIn } from "../../resp/info-fields.ts";
import type { LocatedMember, NodeAddress, Report, Source, Topology } from "./source.ts";

/** A node that does not answer, and that no other node lists, remains a member for this long. */
export const REMOVAL_DELAY_MS = 60_000;

type Members = ReadonlyMap<string, LocatedMember>;

interface StandaloneReport extends Report {
  readonly runId: string | undefined;
  /** A solo node serves every slot without listing any. */
  readonly isSolo?: boolean;
  readonly master: NodeAddress | undefined;
  readonly replicas: readonly NodeAddress[];
}

export class StandaloneSource implements Source<StandaloneReport> {
  /** The member behind each further address of a member, such as `127.0.0.1:6379` for `localhost:6379`. */
  readonly #aliases = new Map<string, Pick<StandaloneReport, "id" | "runId">>();
  /** When each member last answered or was listed. */
  readonly #seenAtMs = new Map<string, number>();

  constructor(
    private readonly seeds: readonly NodeAddress[],
    private readonly now: () => number = processMs,
  ) {}

  async query(link: CommandLink, address: NodeAddress): Promise<StandaloneReport> {
    const info = await readInfo(link, "server", "replication");
    const id = addressText(address);
    const maybeSolo = info.get("redis_mode") === "cluster" && this.seeds.map(addressText).includes(id);
    const isSolo = maybeSolo && isUnjoined(await viewOf(link));
    const replicas = replicasIn(info);
    // On a pinned database, a proxy lists the owner's replicas, which are nodes of a cluster.
    const isProxy = replicas.length > 0 && (await readInfo(link, "shards")).has("shard0");
    return {
      id,
      address,
      isSolo,
      hasJoinedCluster: maybeSolo && !isSolo,
      runId: info.get("run_id"),
      master:
        info.get("role") === "slave"
          ? { host: info.get("master_host")!, port: Number(info.get("master_port")) }
          : undefined,
      replicas: isProxy ? [] : replicas,
    };
  }

  merge(answers: readonly StandaloneReport[], previous: Topology): Topology {
    const reports = this.#withoutAliases(answers);
    const known = new Map(previous.members.map((member) => [member.id, member]));
    const listed = this.#listedMembers(reports, known);
    const nowMs = this.now();
    for (const id of listed.keys()) this.#seenAtMs.set(id, nowMs);
    for (const [id, atMs] of this.#seenAtMs)
      if (this.#aliases.has(id) || (reports.length > 0 && nowMs - atMs >= REMOVAL_DELAY_MS))
        this.#seenAtMs.delete(id);

    // Once a master answers, a master that does not answer has been replaced.
    const answering = reports.filter(({ master }) => master === undefined).map(({ id }) => id);
    const members = [...this.#seenAtMs.keys()].map((id) => {
      const member = listed.get(id) ?? known.get(id)!;
      const hadAllKeys = member.role === "master" && (known.get(id)?.hasAllKeys ?? true);
      const report = reports.find((each) => each.id === id);
      return Object.assign({}, member, {
        slots: report === undefined ? (known.get(id)?.slots ?? []) : report.isSolo ? [ALL_SLOTS] : [],
        hasAllKeys: answering.length > 0 ? answering.includes(id) : hadAllKeys,
      });
    });
    return { members, migrations: [], isServing: answering.length > 0 };
  }

  /** Returns the nodes that answered and the nodes that they list. A node's own report has priority. */
  #listedMembers(reports: readonly StandaloneReport[], known: Members): Members {
    const listed = new Map<string, LocatedMember>();
    const add = (address: NodeAddress, masterId: string | undefined): void => {
      const id = this.#idOf(address);
      if (!listed.has(id)) listed.set(id, memberAt(id, known.get(id)?.address ?? address, masterId));
    };
    for (const { address, master } of reports) add(address, master && this.#idOf(master));
    for (const { id, replicas } of reports) for (const replica of replicas) add(replica, id);
    // In a chain, a replica's master is a replica too.
    for (const { master } of reports) if (master) add(master, known.get(this.#idOf(master))?.masterId);
    if (known.size === 0) for (const seed of this.seeds) add(seed, undefined);
    return listed;
  }

  /** Keeps the first report of each process, and records the addresses of its other reports. */
  #withoutAliases(reports: readonly StandaloneReport[]): StandaloneReport[] {
    // A hostname can move to another server, for example in a failover.
    for (const [alias, member] of this.#aliases)
      if (reports.some(({ id, runId }) => id === member.id && runId !== member.runId))
        this.#aliases.delete(alias);
    for (const { id, runId } of reports) {
      const first = reports.find((other) => runId !== undefined && other.runId === runId);
      if (first !== undefined && first.id !== id) this.#aliases.set(id, first);
    }
    return reports.filter(({ id }) => !this.#aliases.has(id));
  }

  #idOf(address: NodeAddress): string {
    return this.#aliases.get(addressText(address))?.id ?? addressText(address);
  }
}

/** Ignores replication clients that announce no port, such as a backup. */
const replicasIn = (info: Info): NodeAddress[] =>
  [...numberedIn(info, "slave").values()]
    .map((replica) => ({ host: replica.get("ip") ?? "", port: numberIn(replica, "port") }))
    .filter(({ host, port }) => host !== "" && port > 0);

function memberAt(id: string, address: NodeAddress, masterId: string | undefined): LocatedMember {
  const role = masterId === undefined ? "master" : "replica";
  const { host, port } = address;
  return { id, host, port, address, role, masterId, health: "ok", configEpoch: 0, slots: [] };
}
