// Tests that each request changes INFO's keyspace_hits, keyspace_misses and rdb_changes_since_last_save by
// the same amounts as in redis-server.
import { beforeAll, expect, test } from "bun:test";
import {
  STATE_HITS,
  STATE_HLL_SPARSE_MAX_BYTES,
  STATE_MISSES,
  STATE_STREAM_MAX_BYTES,
  STATE_STREAM_MAX_ENTRIES,
} from "../../../assembly/abi.ts";
import { bitmapStep } from "../../conformance/types/bitmaps.stream.ts";
import { genericStep } from "../../conformance/keyspace/generic.stream.ts";
import { hashStep } from "../../conformance/types/hashes.stream.ts";
import { type Generator, isProbe } from "../../conformance/harness/step.ts";
import { hyperLogLogStep } from "../../conformance/types/hyperloglogs.stream.ts";
import { listStep } from "../../conformance/types/lists.stream.ts";
import { geoStep } from "../../conformance/types/geo.stream.ts";
import { setStep } from "../../conformance/types/sets.stream.ts";
import { sortedSetStep } from "../../conformance/types/sortedsets.stream.ts";
import { streamStep } from "../../conformance/types/streams.stream.ts";
import { stringStep } from "../../conformance/types/strings.stream.ts";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { InProcess } from "../../support/engine/inprocess.ts";
import { type Random, seeded } from "../../support/random.ts";
import { repetitions } from "../../support/repetitions.ts";
import { type Argument, printRequest } from "../../support/resp.ts";
import { startRedis } from "../../support/servers.ts";

const scope = fileScope();
let redis: Client;
beforeAll(async () => {
  redis = await (await startRedis(scope)).connect();
}, 60_000);

type Count = readonly [hits: number, misses: number];
interface Counted {
  readonly lookups: Count;
  readonly changes: number;
}

async function redisLookups(): Promise<Count> {
  const info = await redis.text("INFO", "stats");
  const field = (name: string): number => Number(new RegExp(`keyspace_${name}:(\\d+)`).exec(info)?.[1]);
  return [field("hits"), field("misses")];
}

async function redisChanges(): Promise<number> {
  return Number(/_since_last_save:(\d+)/.exec(await redis.text("INFO", "persistence"))?.[1]);
}

/**
 * Creates an engine with Redis's default encoding thresholds. The thresholds affect how many changes PFDEBUG
 * and stream trimming count.
 */
function withDefaultLimits(): InProcess {
  const ours = new InProcess({ nowMs: Date.now(), shortcuts: true });
  ours.memory.setU32(STATE_HLL_SPARSE_MAX_BYTES, 3000);
  ours.memory.setU32(STATE_STREAM_MAX_BYTES, 4096);
  ours.memory.setU32(STATE_STREAM_MAX_ENTRIES, 100);
  return ours;
}

/** Runs a request on redis-server and on slotmesh. Returns how much each server's counters changed. */
async function countBoth(
  ours: InProcess,
  args: readonly Argument[],
): Promise<{ theirs: Counted; own: Counted }> {
  const ourCount = (): Count => [ours.memory.getF64(STATE_HITS), ours.memory.getF64(STATE_MISSES)];
  const [theirs, own, changes] = [await redisLookups(), ourCount(), await redisChanges()];
  void (await redis.ask(...args));
  const ran = ours.run(...args);
  return {
    theirs: { lookups: delta(theirs, await redisLookups()), changes: (await redisChanges()) - changes },
    own: { lookups: delta(own, ourCount()), changes: ran.changes },
  };
}

/**
 * Commands that are not compared. Most of them need a server, may look up any number of keys, or are random.
 * BITFIELD differs on purpose: it can extend a string without setting a field, and slotmesh counts that as a
 * change so that the command is propagated to replicas.
 */
const SKIPPED_COMMANDS = /^(BITFIELD|SELECT|FLUSHALL|RANDOMKEY|CONFIG|SCAN|SPOP|B[LRZ].*)$/i;

test.each([
  ["strings, keys and hashes", [stringStep, genericStep, hashStep]],
  ["lists, sets and sorted sets", [listStep, setStep, sortedSetStep]],
  ["streams", [streamStep]],
  ["bitmaps, HyperLogLogs and geospatial indexes", [bitmapStep, hyperLogLogStep, geoStep]],
])(
  "the counters match redis-server for %s",
  async (_, families) => {
    await seeded(async (random: Random) => {
      const ours = withDefaultLimits();
      await redis.ok("FLUSHALL");
      for (let i = 0; i < repetitions(150, 1500); i++) {
        const step = random.pick<Generator>(families)(random, "alone");
        if (isProbe(step) || SKIPPED_COMMANDS.test(String(step.args[0])) || step.args.includes("*")) continue;
        const { theirs, own } = await countBoth(ours, step.args);
        expect({ request: printRequest(step.args), ...own }).toEqual({
          request: printRequest(step.args),
          ...theirs,
        });
      }
    });
  },
  60_000,
);

test("the counters match redis-server for SPOP, consumer groups, GEO stores and introspection", async () => {
  const ours = withDefaultLimits();
  await redis.ok("FLUSHALL");
  for (const line of [
    "SADD s 1 2 3 4 5 6 7 8 9", "SPOP s", "SPOP s 2", "SPOP s 5", "SPOP s 100", "SPOP s 100",
    "XADD x 1 a b", "XADD x 2 a b", "XGROUP CREATE x g 0", "XREADGROUP GROUP g c STREAMS x >",
    "XREADGROUP GROUP g new STREAMS x 0", "XCLAIM x g d 0 1", "XCLAIM x g d 0 1 2", "XAUTOCLAIM x g e 0 0", "XAUTOCLAIM x g e 0 0",
    "GEOADD g 1 1 a 1.1 1.1 b", "GEOSEARCHSTORE d g FROMLONLAT 1 1 BYRADIUS 99 km", "GEORADIUS g 1 1 99 km STORE d",
    "GEOSEARCHSTORE d g FROMLONLAT 9 9 BYRADIUS 1 km", "GEOSEARCHSTORE d g FROMLONLAT 9 9 BYRADIUS 1 km",
    "MEMORY USAGE g", "MEMORY USAGE none", "OBJECT FREQ none", "OBJECT IDLETIME g",
  ]) {
    const { theirs, own } = await countBoth(ours, line.split(" "));
    expect({ line, ...own }).toEqual({ line, ...theirs });
  }
  // Unlike Redis, slotmesh propagates the new deliveries of a history read, so they count as changes.
  const { theirs, own } = await countBoth(ours, "XREADGROUP GROUP g e STREAMS x x 0 0".split(" "));
  expect([own, theirs.changes]).toEqual([{ lookups: theirs.lookups, changes: 2 }, 0]);
}); // prettier-ignore

test("SCAN with TYPE counts no hits", async () => {
  const ours = withDefaultLimits();
  await redis.ok("FLUSHALL");
  for (const line of ["SET s v", "RPUSH l a", "SCAN 0 COUNT 1000 TYPE list", "SCAN 0 MATCH s* TYPE hash"]) {
    const { theirs, own } = await countBoth(ours, line.split(" "));
    expect({ line, ...own }).toEqual({ line, ...theirs });
  }
});

function delta([hits, misses]: Count, [hitsAfter, missesAfter]: Count): Count {
  return [hitsAfter - hits, missesAfter - misses];
}
