// Generates the commands of mixed.stream.ts, with an occasional reload of the whole dataset from the RDB file
// or the AOF. After a reload, each value must have the same contents on both servers and respond to later
// commands in the same way.
import { untilRewritten } from "../../support/persistence/aof-rewrite.ts";
import type { Client } from "../../support/client.ts";
import { keysOf, namesFrom } from "../harness/state.ts";
import { isProbe, type Generator, type Probe, type Step } from "../harness/step.ts";
import { mixWithout } from "../keyspace/mixed.stream.ts";

/** Average number of steps between reloads. */
const STEPS_PER_RELOAD = 500;
/** Average number of reloads from one AOF. Each reload replays all of it, so one AOF would take quadratic time. */
const RELOADS_PER_AOF = 20;

const textOf = (step: Step): string => (isProbe(step) ? step.name : step.args.map(String).join(" "));

/** Reloads the dataset and returns the key count, the reply to DEBUG and the digest of every key. */
async function reloadAndDigest(client: Client, how: "RELOAD" | "LOADAOF"): Promise<string> {
  const done = await client.reply("DEBUG", how);
  const keys = (await keysOf(client)).toSorted(Buffer.compare);
  const digests = await client.reply("DEBUG", "DIGEST-VALUE", ...keys);
  return [keys.length, done.raw, digests.raw].join(" ");
}

const FROM_DUMP: Probe = { name: "DEBUG RELOAD", find: (client) => reloadAndDigest(client, "RELOAD") };

/** A test step that reloads the dataset from the AOF. It enables `appendonly`, which then stays on. */
const FROM_AOF: Probe = {
  name: "DEBUG LOADAOF",
  find: async (client) => {
    await client.ok("CONFIG", "SET", "appendonly", "yes");
    await untilRewritten(client);
    return reloadAndDigest(client, "LOADAOF");
  },
};

/** Like FROM_AOF, but first replaces the AOF with a base file. */
const FROM_NEW_AOF: Probe = {
  name: "DEBUG LOADAOF of a new AOF",
  find: async (client) => {
    await client.ok("CONFIG", "SET", "appendonly", "no");
    return FROM_AOF.find(client);
  },
};

const fromAof: Generator = (random) => (random.chance(1 / RELOADS_PER_AOF) ? FROM_NEW_AOF : FROM_AOF);

/**
 * Returns true if the test step checks the order of elements. Such steps are skipped: a small hash in the
 * hashtable encoding is reloaded as a listpack, with its fields in unspecified order.
 */
const dependsOnOrder = (step: Step): boolean => isProbe(step) && step.name.endsWith("in order");

/**
 * Returns true if the test step, which may be a transaction, contains BITFIELD with OVERFLOW FAIL.
 * redis-server grows the string before the write. If the write then fails with an overflow, the string keeps
 * its new length, but redis-server does not write this change to the AOF.
 */
const mayBeMissingFromAof = (step: Step): boolean => /bitfield .*fail/is.test(textOf(step));

/** An exact trim by MINID can leave a stream node without entries. Redis saves it, and slotmesh omits it. */
const mayLeaveEmptyNode = (step: Step): boolean => / minid (?!~)/i.test(textOf(step));

function withReloads(generate: Generator, reload: Generator, isExcluded: (step: Step) => boolean): Generator {
  return (random, mode) => {
    if (random.chance(1 / STEPS_PER_RELOAD)) return reload(random, mode);
    let step = generate(random, mode);
    while (isExcluded(step) || mayLeaveEmptyNode(step)) step = generate(random, mode);
    return step;
  };
}

// RDB reloads and AOF reloads are tested separately. After DEBUG RELOAD, slotmesh writes a new AOF base file,
// while redis-server keeps appending to the existing AOF. A later AOF reload would then rebuild the data from
// a snapshot on one server and from the logged commands on the other.
const withRdbReloads = (generate: Generator): Generator =>
  withReloads(generate, () => FROM_DUMP, dependsOnOrder);
const withAofReloads = (generate: Generator): Generator =>
  withReloads(generate, fromAof, (step) => dependsOnOrder(step) || mayBeMissingFromAof(step));

const FAR_FUTURE_SECONDS = 9_000_000_000;

/**
 * Gives each `listpackex` hash an expiring field. Without one, slotmesh saves the hash in the format of Redis
 * 7.0 on purpose, and the encodings would differ after a reload.
 */
async function keepFieldsExpiring(client: Client): Promise<void> {
  for (const key of await keysOf(client)) {
    if ((await client.ask("OBJECT", "ENCODING", key)) !== "listpackex") continue;
    const [field] = (await namesFrom(client, "HKEYS", key)).toSorted(Buffer.compare);
    await client.must("HEXPIREAT", key, FAR_FUTURE_SECONDS, "NX", "FIELDS", 1, field!);
  }
}

/** slotmesh saves a listpack set in the format of Redis 7.0, so loading chooses the encoding again. */
async function rebuildSets(client: Client): Promise<void> {
  for (const key of await keysOf(client)) {
    if ((await client.ask("TYPE", key)) !== "set") continue;
    const members = (await namesFrom(client, "SMEMBERS", key)).toSorted(Buffer.compare);
    await client.mustAll([
      ["DEL", key],
      ["SADD", key, ...members],
    ]);
  }
}

function keepingEncodings(generate: Generator): Generator {
  return (random, mode) => {
    const step = generate(random, mode);
    if (!isProbe(step) || !/^DEBUG (RELOAD|LOADAOF)/.test(step.name)) return step;
    const find = async (client: Client): Promise<string> => {
      await keepFieldsExpiring(client);
      const digests = await step.find(client);
      await rebuildSets(client);
      return digests;
    };
    return { ...step, find };
  };
}

/** Requests after which an AOF reload gives different results on purpose. */
const LOGGED_DIFFERENTLY: readonly RegExp[] = [
  // Redis does not log the consumer that these commands create if they claim nothing.
  /x(auto)?claim /i,
  // Redis logs approximate trimming with a threshold that removes other entries on replay.
  /(acked|delref) .*~|~ .*(acked|delref)/is,
  // Redis cannot replay an MSETEX whose expiry option was repeated.
  /msetex .* [ep]x(at)? .* [ep]x(at)? /is,
  // slotmesh logs the options of HSETEX first. After the pairs, they count towards the listpack limits.
  /hsetex .*fields .* ([ep]x(at)?|keepttl|f[nx]x)\b/is,
  // slotmesh logs the result as SET, which older replicas understand. SET chooses another encoding.
  /bitop (diff1?|andor|one) /i,
];

/** `keepingEncodings` sees only the selected database. */
const OTHER_DATABASES = /(select|swapdb) /i;

export const fromDumpStep = keepingEncodings(withRdbReloads(mixWithout(OTHER_DATABASES)));
export const fromAofStep = keepingEncodings(
  withAofReloads(mixWithout(OTHER_DATABASES, ...LOGGED_DIFFERENTLY)),
);
