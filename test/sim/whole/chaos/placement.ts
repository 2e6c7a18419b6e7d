// Where the clients' keys are: chooses the hash tags and pinned databases of a run, and finds keys in wrong places.
import { ALL_DATABASES, DATABASE_COUNT } from "../../../../assembly/abi.ts";
import { PINNED_SLOTS } from "../../../../src/engine/pinned-slots.ts";
import { slotOf } from "../../../support/load/slots.ts";
import type { Simulation } from "../../io/simulation.ts";
import type { Cluster } from "../cluster.ts";
import type { Server } from "../server.ts";
import { TagHistory } from "./history.ts";

const HISTORY_COUNT = 9;
const LATEST_FIRST_USE_MS = 6000;

/** The first three histories are of different kinds, and are in use from the start. */
export function chooseHistories(sim: Simulation, pinsDatabases: boolean): TagHistory[] {
  const histories = pinsDatabases ? choosePinned(sim) : [];
  while (histories.length < HISTORY_COUNT) {
    const tag = `t${sim.random.below(100_000)}`;
    if (histories.every(({ slot }) => slot !== slotOf(tag)))
      histories.splice(2, 0, new TagHistory(tag, slotOf(tag)));
  }
  return histories;
}

/**
 * Returns three pinned databases. Two have a twin: the same hash tag in database 0, and so the same slot. One of these
 * stays empty for a while, so its first write can meet a migration of either kind.
 */
function choosePinned({ random, nowMs }: Simulation): TagHistory[] {
  const slots = random.shuffle(PINNED_SLOTS);
  const [early, late, alone] = [pinnedAt(slots[0]!), pinnedAt(slots[1]!), pinnedAt(slots[2]!)];
  late.usedFromMs = nowMs + random.below(LATEST_FIRST_USE_MS);
  return [early, new TagHistory(early.tag, early.slot), late, new TagHistory(late.tag, late.slot), alone];
}

const tagsBySlot = new Map<number, string>();

function pinnedAt(slot: number): TagHistory {
  for (let i = 0; !tagsBySlot.has(slot); i++) if (slotOf(`d${i}`) === slot) tagsBySlot.set(slot, `d${i}`);
  return new TagHistory(tagsBySlot.get(slot)!, slot, PINNED_SLOTS.indexOf(slot) + 1);
}

/** Reads the engine, because a node redirects DBSIZE and hides its staging databases. Returns 0 while the node is down. */
export const keyCountOf = ({ node }: Server, database: number): number =>
  node?.layers.base.keys.databases.size(database) ?? 0;

/**
 * Only the owner's shard may have keys of a pinned database, staging databases must be empty, and no key may have
 * changed its database. The cluster must be healthy.
 */
export async function placementProblem(
  cluster: Cluster,
  histories: readonly TagHistory[],
): Promise<string | undefined> {
  const shards = new Map<number, Server[]>();
  for (const { database, slot, tag } of histories.filter(({ isPinned }) => isPinned)) {
    const owner = await cluster.ownerOf(slot);
    if (owner === undefined) return `slot ${slot} does not have exactly one owner`;
    shards.set(database, cluster.shardOf(owner));
    const connection = owner.connect();
    const [leaked, , keys] = await connection.mustAll([
      ["KEYS", `${tag}:*`],
      ["SELECT", database],
      ["KEYS", "*"],
    ]);
    connection.close();
    const strays = [...(leaked as string[]), ...(keys as string[]).filter((key) => !key.includes(tag))];
    if (strays.length > 0) return `${owner.name} has ${strays} in the wrong database`;
  }
  for (const server of cluster.servers)
    for (let database = 1; database < ALL_DATABASES; database++) {
      const count = keyCountOf(server, database);
      if (count > 0 && !shards.get(database)?.includes(server))
        return `${server.name} has ${count} keys in the ${database < DATABASE_COUNT ? "foreign" : "staging"} database ${database}`;
    }
  return undefined;
}
