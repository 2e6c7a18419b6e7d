// Reads the topology of a Sentinel set from its sentinels.
import { type Instance, listInstances } from "../../admin/sentinel-queries.ts";
import { addressText } from "../../client/address.ts";
import type { CommandLink } from "../../client/command-link.ts";
import type { Health } from "./model.ts";
import { agreedHealth, type LocatedMember, type NodeAddress, type Report, type Source } from "./source.ts";

/** What one sentinel knows about one monitored master. */
interface Group {
  readonly name: string;
  readonly configEpoch: number;
  readonly master: Instance;
  readonly replicas: readonly Instance[];
  readonly sentinels: readonly Instance[];
}

interface SentinelReport extends Report {
  /** Empty for a master or replica. */
  readonly groups: readonly Group[];
}

export const sentinelSource: Source<SentinelReport> = {
  async query(link, address) {
    if (!address.isSentinel) return { id: addressText(address), address, groups: [] };
    const [id, groups] = await Promise.all([link.text("SENTINEL", "MYID"), groupsOf(link)]);
    return { id, address, groups: groups.some(spansFailover) ? await groupsOf(link) : groups };
  },

  merge(reports) {
    const sentinels = reports.filter(({ address }) => address.isSentinel);
    if (sentinels.length === 0) return undefined;
    const groups = sentinels.flatMap((report) => report.groups);
    const instances = groups.flatMap((group) => [group.master].concat(group.replicas, group.sentinels));
    const member = (id: string, announced: NodeAddress, role: LocatedMember["role"]): LocatedMember => {
      const own = reports.find((report) => report.id === id);
      const opinions = instances.filter((instance) => idOf(instance) === id).map(healthOf);
      const health = agreedHealth(opinions, own !== undefined);
      const { host, port } = announced;
      return { id, host, port, address: own?.address ?? announced, role, health, configEpoch: 0, slots: [] };
    };

    const members = sentinels.map(({ id, address }) => member(id, address, "sentinel"));
    for (const peer of groups.flatMap((group) => group.sentinels))
      members.push(member(idOf(peer), addressOf(peer), "sentinel"));
    const newest = new Map(groups.toSorted(byAuthority).map((group) => [group.name, group]));
    for (const [masterName, { master, replicas, configEpoch }] of newest) {
      const masterId = idOf(master);
      for (const replica of replicas)
        members.push({ ...member(idOf(replica), addressOf(replica), "replica"), masterName, masterId });
      members.push({ ...member(masterId, addressOf(master), "master"), masterName, configEpoch });
    }
    const unique = new Map(members.map((each) => [each.id, each]));
    return { members: [...unique.values()], migrations: [], isServing: true };
  },
};

async function groupsOf(link: CommandLink): Promise<Group[]> {
  const masters = await listInstances(link, "MASTERS");
  return await Promise.all(masters.map((master) => groupOf(link, master)));
}

/** True if a failover ended between the two listings. The group then lacks the promoted replica. */
const spansFailover = ({ master, replicas }: Group): boolean =>
  replicas.some((replica) => idOf(replica) === idOf(master));

async function groupOf(link: CommandLink, master: Instance): Promise<Group> {
  const name = String(master.get("name"));
  const [replicas, sentinels] = await Promise.all([
    listInstances(link, "REPLICAS", name),
    listInstances(link, "SENTINELS", name),
  ]);
  return { name, configEpoch: Number(master.get("config-epoch")), master, replicas, sentinels };
}

const hasFlag = (instance: Instance, flag: string): boolean =>
  String(instance.get("flags")).split(",").includes(flag);

/** Sorts the most recent configuration last. The leader lists the old master until its failover has ended. */
const byAuthority = (a: Group, b: Group): number =>
  a.configEpoch - b.configEpoch ||
  Number(hasFlag(b.master, "failover_in_progress")) - Number(hasFlag(a.master, "failover_in_progress"));

const addressOf = (instance: Instance): NodeAddress => ({
  host: String(instance.get("ip")),
  port: Number(instance.get("port")),
  isSentinel: hasFlag(instance, "sentinel"),
});

/** A sentinel keeps its run ID across restarts. A server does not, so its address identifies it. */
const idOf = (instance: Instance): string =>
  hasFlag(instance, "sentinel") ? String(instance.get("runid")) : addressText(addressOf(instance));

function healthOf(instance: Instance): Health {
  if (hasFlag(instance, "o_down")) return "failed";
  return hasFlag(instance, "s_down") ? "suspected" : "ok";
}
