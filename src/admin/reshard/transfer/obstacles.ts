// Finds, before any slot is opened, the reasons why a key-by-key migration would stop halfway. A check that the
// operator has no permission for is skipped.
import {
  RDB_PAYLOAD_FOOTER,
  RDB_VERSION_FIELD_EXPIRY,
  RDB_VERSION_SHARED,
  RDB_VERSION_VALKEY,
} from "../../../../assembly/rdb/format.ts";
import { bytesOf } from "../../../base/byte-text.ts";
import { count } from "../../../base/numbers.ts";
import { ignoreErrorReply } from "../../../client/errors.ts";
import { readInfo } from "../../../client/info.ts";
import { type ModuleType, moduleTypeNamed, SERIES_TYPE } from "../../../rdb/module-types.ts";
import { payloadVersion } from "../../../rdb/payload.ts";
import type { Part } from "../../../resp/encode.ts";
import { attributesIn, otherDatabasesIn } from "../../../resp/info-fields.ts";
import type { LiveNode } from "../../live-cluster.ts";
import { isPinning, readPinnedInfo } from "../../pinned/databases.ts";
import { readSettings } from "../../settings/node-settings.ts";
import { mayHaveRules, missingTypes, readTypesInUse } from "../../type-support.ts";
import { groupBySize } from "../slot-plan.ts";
import type { MoveEnd, Pair } from "./dialect.ts";
import { keysInSlot, keyText } from "./key-sender.ts";

/** Limits the time that the search for unsupported values takes for one move. */
const MAX_KEYS_EXAMINED = 100_000;
const KEYS_PER_ROUND = 1000;
/** A larger hash is not serialized to look for expiring fields. */
const MAX_FIELDS_EXAMINED = 1000;
/** `none` is the type of a key that was deleted meanwhile. */
const COMMON_TYPES = new Set(["none", "string", "list", "set", "zset", "hash", "stream"]);

/**
 * Returns a sentence that explains why the slots cannot move, or undefined if no obstacle is known.
 * @param keys the key count by slot
 */
export async function findObstacle(
  pair: Pair,
  slots: readonly number[],
  keys: Float64Array,
): Promise<string | undefined> {
  const [source, target] = [pair.source.node, pair.target.node];
  const keyspace = await readPinnedInfo(source);
  const [database] = otherDatabasesIn(keyspace);
  // A pinned database hinders only the move of its own slot, which `checkPinnedMove` refuses.
  if (database !== undefined && !isPinning(keyspace))
    return `${source.address} has keys in database ${database}, and only database 0 moves key by key.`;
  const used = slots.filter((slot) => keys[slot]! > 0);
  if (used.length === 0) return undefined;
  // MIGRATE is a write on both nodes.
  const obstacle = (await missingReplicas(target)) ?? (await missingReplicas(source));
  if (obstacle !== undefined) return obstacle;
  const [written, readable] = await Promise.all([rdbVersionOf(pair.source), rdbVersionOf(pair.target)]);
  if (written !== undefined && readable !== undefined && !(await canRead(target, readable, written)))
    return (
      `${target.address} cannot read the values of ${source.address}, which have RDB version ${written}. ` +
      "Move the slots to a slotmesh node first: slotmesh writes the version that its target reads."
    );
  const search = (problemOf: ProblemOf): Promise<string | undefined> =>
    findKey(source, used, keys, problemOf).catch(ignoreErrorReply);
  if (pair.source.dialect !== "slotmesh") {
    const hasSeries = (await missingTypes(source, [SERIES_TYPE])).length === 0;
    const ruleObstacle = hasSeries ? await search(compactionRules(source)) : undefined;
    if (ruleObstacle !== undefined || pair.target.dialect !== "slotmesh") return ruleObstacle;
    return await search(unsupportedType(source, target, await missingTypes(target)));
  }
  const missing = await missingTypes(target, await readTypesInUse(source));
  const typeObstacle =
    missing.length > 0 ? await search(unsupportedType(source, target, missing)) : undefined;
  if (typeObstacle !== undefined) return typeObstacle;
  const lacksFieldExpiry = readable !== undefined && readable < RDB_VERSION_FIELD_EXPIRY;
  return lacksFieldExpiry && attributesIn(keyspace, "db0").get("subexpiry") !== "0"
    ? await search(expiringFields(source, target))
    : undefined;
}

/**
 * Returns a sentence if the master refuses writes for lack of replicas.
 * @param expected the number of replicas that are connected or about to connect, if known
 */
export async function missingReplicas(
  node: LiveNode,
  names: readonly string[] = ["cluster-write-acks", "min-replicas-to-write"],
  expected = 0,
): Promise<string | undefined> {
  const settings = await readSettings(node, ...names).catch(ignoreErrorReply);
  const info = await readInfo(node, "replication").catch(ignoreErrorReply);
  const connected = Math.max(expected, Number(info?.get("connected_slaves") ?? Infinity));
  const name = names.find((each) => Number(settings?.get(each)) > connected);
  return (
    name &&
    `${node.address} refuses writes: it has ${count(connected, "replica")} and ${name} ${settings?.get(name)}. ` +
      "Add replicas to it, or lower the setting during the move."
  );
}

const versionIn = (payload: unknown): number | undefined =>
  typeof payload === "string" ? payloadVersion(bytesOf(payload.slice(-RDB_PAYLOAD_FOOTER))) : undefined;

/** Returns the version of all payloads of a Redis or Valkey node. slotmesh reads and writes several versions. */
async function rdbVersionOf({ node, dialect }: MoveEnd): Promise<number | undefined> {
  if (dialect === "slotmesh") return undefined;
  return versionIn(await node.askBytes("FUNCTION", "DUMP").catch(ignoreErrorReply));
}

/** Redis and Valkey number their versions independently after the last shared one. */
async function canRead(target: LiveNode, own: number, version: number): Promise<boolean> {
  const isSameSeries = version >= RDB_VERSION_VALKEY === own >= RDB_VERSION_VALKEY;
  if (version <= own && (version <= RDB_VERSION_SHARED || isSameSeries)) return true;
  const settings = await readSettings(target, "rdb-version-check").catch(ignoreErrorReply);
  return settings?.get("rdb-version-check") === "relaxed";
}

/** Returns the end of a sentence about a key that the target would reject. */
type ProblemOf = (key: Part) => Promise<string | undefined>;

/** @param missing the module types of slotmesh that the target lacks */
const unsupportedType =
  (source: LiveNode, target: LiveNode, missing: readonly ModuleType[]): ProblemOf =>
  async (key) => {
    const type = await source.text("TYPE", key);
    const moduleType = moduleTypeNamed(type);
    return (moduleType === undefined ? COMMON_TYPES.has(type) : !missing.includes(moduleType))
      ? undefined
      : `has the type ${keyText(type)}, which ${target.address} does not support`;
  };

const compactionRules =
  (source: LiveNode): ProblemOf =>
  async (key) =>
    (await source.text("TYPE", key)) === SERIES_TYPE.name && mayHaveRules(await source.askRaw("TS.INFO", key))
      ? "has a compaction rule, which Redis leaves out of MIGRATE. Replace the node by replication instead"
      : undefined;

const expiringFields =
  (source: LiveNode, target: LiveNode): ProblemOf =>
  async (key) => {
    if ((await source.text("TYPE", key)) !== "hash") return undefined;
    if (Number(await source.ask("HLEN", key)) > MAX_FIELDS_EXAMINED) return undefined;
    const version = versionIn(await source.askBytes("DUMP", key)) ?? 0;
    return version < RDB_VERSION_FIELD_EXPIRY
      ? undefined
      : `has expiring fields, which ${target.address} does not support`;
  };

async function findKey(
  source: LiveNode,
  slots: readonly number[],
  counts: Float64Array,
  problemOf: ProblemOf,
): Promise<string | undefined> {
  let examined = 0;
  for (const group of groupBySize(slots, counts, KEYS_PER_ROUND)) {
    const keys = (await Promise.all(group.map((slot) => keysInSlot(source, slot, KEYS_PER_ROUND)))).flat();
    // A key of an open slot may have moved, and is then answered with ASK.
    const problems = await Promise.all(keys.map((key) => problemOf(bytesOf(key)).catch(ignoreErrorReply)));
    const index = problems.findIndex((problem) => problem !== undefined);
    if (index >= 0) return `the key ${keyText(keys[index]!)} on ${source.address} ${problems[index]}.`;
    examined += keys.length;
    if (examined >= MAX_KEYS_EXAMINED) break;
  }
  return undefined;
}
