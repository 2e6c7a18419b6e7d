// Checks whether every node has pinned databases, whether their keys are where clients look for them, and
// whether those keys can be evicted.
import {
  databasesIn,
  highestPinnedIn,
  isPinning,
  missingSetting,
  pinnedKeysIn,
  PINNING_REMEDY,
} from "../../pinned/databases.ts";
import { EXEMPT_DIRECTIVE, exemptIn, findEvictionRisk } from "../../pinned/eviction.ts";
import type { DoctorSurvey, NodeFacts } from "../facts.ts";
import { type Draft, listOf, SAVE_COPY, subject } from "./draft.ts";

/** The node's own view counts too, because the entry node may not know of a move or a failover yet. */
function strandedOn({ info, slots, view }: NodeFacts): number[] {
  const owned = databasesIn([...slots, ...(view?.myself.slots ?? [])]);
  return [...pinnedKeysIn(info).keys()].filter((database) => !owned.includes(database));
}

export function* checkDatabases({ isCluster, nodes }: DoctorSurvey): Iterable<Draft> {
  if (!isCluster) return;
  const highest = Math.max(0, ...nodes.map(({ info }) => highestPinnedIn(info)));
  const lacking = nodes.filter(({ info }) => missingSetting(info, highest) !== undefined);
  yield {
    id: "databases-not-pinned",
    severity: nodes.some(({ info }) => pinnedKeysIn(info).size > 0) ? "serious" : "warning",
    message: `${subject(lacking, "node", "lacks", "lack")} ${listOf(
      lacking.map(({ info }) => missingSetting(info, highest)!),
      " or ",
    )}, which other nodes have. Such a node cannot serve or replicate every pinned database.`,
    remedy: PINNING_REMEDY,
    nodes: lacking,
  };
  const stranded = nodes.filter((node) => node.info?.get("role") === "master" && strandedOn(node).length > 0);
  yield {
    id: "database-stranded",
    severity: "warning",
    message: `${subject(stranded, "master", "has", "have")} keys of a pinned database (${listOf(stranded.flatMap(strandedOn).map(String))}) without owning its slot. Clients cannot reach these keys.`,
    remedy: `After a move, wait until the former owner has deleted its copy. If the finding remains, the keys may be the only copy. ${SAVE_COPY} If the slot was reassigned by force, you can instead assign it to this master again, with CLUSTER SETSLOT IMPORTING and CLUSTER SETSLOT NODE.`,
    nodes: stranded,
  };
  const risk = findEvictionRisk(
    nodes
      .filter(({ info }) => isPinning(info))
      .map(({ address, info }) => ({
        address,
        policy: info?.get("maxmemory_policy"),
        exempt: exemptIn(info),
        used: [...pinnedKeysIn(info).keys()],
      })),
  );
  if (risk === undefined) return;
  const outdated = nodes.filter(({ settings }) => settings?.has(EXEMPT_DIRECTIVE) === false);
  const upgrade =
    outdated.length > 0
      ? `First replace ${listOf(outdated.map(({ address }) => address))} with slotmesh. `
      : "";
  // Never serious, because a pinned database may be a cache.
  yield { id: "database-evictable", severity: "warning", ...risk, remedy: upgrade + risk.remedy };
}
