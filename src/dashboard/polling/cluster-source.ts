// Reads a cluster's topology. Every node supplies its view, because any single view can be outdated: the node
// may be on the minority side of a partition, or may have been removed from the cluster.
import { ALL_SLOTS, type NodeLine, viewOf } from "../../admin/node-view.ts";
import { ownersOf, rangesByLabel } from "../../admin/slot-owners.ts";
import { isSolo } from "../../client/identify.ts";
import { readClusterInfo } from "../../client/info.ts";
import { isClusterOk, numberIn } from "../../resp/info-fields.ts";
import { migrationsFrom } from "./migrations.ts";
import type { Health, Migration, Range } from "./model.ts";
import { agreedHealth, type LocatedMember, type Report, type Source } from "./source.ts";

export interface ClusterReport extends Report {
  /** The node's view, by node ID. */
  readonly lines: ReadonlyMap<string, NodeLine>;
  readonly isOk: boolean;
  readonly votesReceived: number;
  readonly migrations: readonly Migration[];
}

export const clusterSource: Source<ClusterReport> = {
  async query(link, address, server) {
    const [{ myself, nodes }, info] = await Promise.all([viewOf(link), readClusterInfo(link)]);
    // A solo node serves every slot without listing any.
    const lines = isSolo(info) ? [{ ...myself, slots: [ALL_SLOTS] }] : nodes;
    return {
      id: myself.id,
      address,
      lines: new Map(lines.filter(({ flags }) => !flags.has("handshake")).map((line) => [line.id, line])),
      isOk: isClusterOk(info),
      votesReceived: numberIn(info, "cluster_stats_messages_auth-ack_received"),
      migrations: await migrationsFrom(link, myself, info, server),
    };
  },

  merge(answers, previous) {
    // Ignore an unknown node that has taken over a member's address, unless the whole cluster was replaced.
    const known = answers.filter(({ id }) => previous.members.some((member) => member.id === id));
    const reports = known.length > 0 ? known : answers;
    if (reports.length === 0) return undefined;
    const linesOfMembers = memberIds(reports).map((id) =>
      reports.flatMap(({ lines }) => lines.get(id) ?? []),
    );
    const owners = ownersOf(linesOfMembers.flat().toSorted(byAuthority));
    const slots = rangesByLabel(owners);
    return {
      members: linesOfMembers.map((lines) => {
        const { id } = lines[0]!;
        return memberOf(
          lines,
          slots.get(id) ?? [],
          reports.find((report) => report.id === id),
        );
      }),
      migrations: reports.flatMap(({ migrations }) => migrations),
      isServing: !owners.includes(undefined) && reports.every(({ id, isOk }) => isOk || !slots.has(id)),
    };
  },
};

/** Returns the nodes that most views contain, or those of the first view if there are none. */
function memberIds(reports: readonly ClusterReport[]): string[] {
  const ids = new Set(reports.flatMap(({ lines }) => Array.from(lines.keys())));
  const agreed = [...ids].filter(
    (id) => reports.filter(({ lines }) => lines.has(id)).length > reports.length / 2,
  );
  return agreed.length > 0 ? agreed : [...reports[0]!.lines.keys()];
}

const isOwn = ({ flags }: NodeLine): boolean => flags.has("myself");

/** Sorts the most recent claim last. As in the cluster itself, the higher config epoch wins. */
const byAuthority = (a: NodeLine, b: NodeLine): number =>
  a.configEpoch - b.configEpoch || Number(isOwn(a)) - Number(isOwn(b));

function healthIn({ flags }: NodeLine): Health {
  if (flags.has("fail")) return "failed";
  return flags.has("fail?") ? "suspected" : "ok";
}

/** @param lines what each view contains about the member */
function memberOf(
  lines: readonly NodeLine[],
  slots: readonly Range[],
  own: ClusterReport | undefined,
): LocatedMember {
  const newest = lines.toSorted(byAuthority).at(-1)!;
  const line = lines.find(isOwn) ?? newest;
  // Other nodes may have been polled after a promotion, and the promoted node before it.
  const masterId = slots.length > 0 ? undefined : line.masterId;
  const { ip, port, hostname } = [line, ...lines].find((each) => each.ip !== "") ?? line;
  return {
    id: line.id,
    host: ip || (own?.address.host ?? ""),
    port,
    address: own?.address ?? { host: ip, port, hostname },
    role: masterId === undefined ? "master" : "replica",
    masterId,
    health: agreedHealth(lines.filter((each) => !isOwn(each)).map(healthIn), own !== undefined),
    configEpoch: newest.configEpoch,
    votesReceived: masterId === line.masterId ? own?.votesReceived : undefined,
    slots,
  };
}
