// Generates the commands of all data types on the same few keys, including the commands of Redis 8.
import type { Client } from "../../support/client.ts";
import { keysOf, namesFrom } from "../harness/state.ts";
import { type Generator, isProbe } from "../harness/step.ts";
import { mixOf } from "../keyspace/mixed.stream.ts";
import { withAofReloads, withRdbReloads } from "../persistence/reloaded.stream.ts";
import { redisBitmapStep } from "./bitmaps.stream.ts";
import { peerListStep, peerSetStep, peerSortedSetStep } from "./collections.stream.ts";
import { peerHashStep } from "./hashes.stream.ts";
import { peerStreamStep } from "./streams.stream.ts";
import { redisStringStep } from "./strings.stream.ts";

export const peerMixedStep = mixOf({
  list: peerListStep,
  hash: peerHashStep,
  set: peerSetStep,
  sortedSet: peerSortedSetStep,
  stream: peerStreamStep,
  string: redisStringStep,
  bitmap: redisBitmapStep,
});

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

function mixWithout(...patterns: readonly RegExp[]): Generator {
  return (random, mode) => {
    for (;;) {
      const step = peerMixedStep(random, mode);
      const text = isProbe(step) ? step.name : step.args.join(" ");
      if (!patterns.some((pattern) => pattern.test(text))) return step;
    }
  };
}

/** In cluster mode, Redis 7.0 and slotmesh answer this malformed request with -CROSSSLOT, and Redis 8 with -ERR. */
const STORE_INSTEAD_OF_UNIT = /georadius( \S*){4} store /i;
/** A malformed read of streams is routed differently. harness/differences.ts recognizes that only outside MULTI. */
const QUEUED_STREAM_READ = /^MULTI of .*xread/is;
/** In a transaction, Redis 8 looks for the key of DEBUG DIGEST-VALUE in the slot of the transaction's other keys. */
const QUEUED_DIGEST = /^MULTI of .*digest-value/is;

export const peerClusterStep = mixWithout(STORE_INSTEAD_OF_UNIT, QUEUED_STREAM_READ, QUEUED_DIGEST);
export const peerFromDumpStep = keepingEncodings(withRdbReloads(mixWithout(OTHER_DATABASES)));
export const peerFromAofStep = keepingEncodings(
  withAofReloads(mixWithout(OTHER_DATABASES, ...LOGGED_DIFFERENTLY)),
);
