// Benchmark: an application's mix of commands (mixed-requests.ts), compared with the best installed peer. The
// requests are encoded in advance, so the generator only writes them and counts replies.
import { encode } from "../feed.ts";
import { record, recordedTrack, type Recording, type Track } from "../generator/tracks.ts";
import type { Findings, Options } from "../report.ts";
import { type Driver, trackDriver, type Traffic } from "./driver.ts";
import { compareWorkloads } from "./index.ts";
import { createMixedKey, KEY_PREFIX, mixedRequests } from "./mixed-requests.ts";
import { loggedNode, replicatedMaster, singleNode, type Topology } from "./topologies.ts";
import { type Dataset, EXECUTED, workload, type Workload } from "./workloads.ts";

const DEEPEST_PIPELINE = 16;
const LOGIN = ["app", "secret"] as const;
const DATA: Dataset = { scale: 1, create: createMixedKey };

const recordings = new Map<number, Recording>();

/** Returns a track with about one request per key. */
function mixTrack({ range: keys }: Traffic): Track {
  if (!recordings.has(keys))
    recordings.set(keys, record(Array.from(mixedRequests(keys - (keys % DEEPEST_PIPELINE), keys), encode)));
  return recordedTrack(recordings.get(keys)!);
}

const PLAIN = trackDriver(mixTrack);
const RESTRICTED = trackDriver(mixTrack, { login: LOGIN });

/** Adds a user who may use only the application's keys, and no dangerous command. */
function withUser(topology: Topology): Topology {
  return async (scope, product) => {
    const servers = await topology(scope, product);
    const [name, password] = LOGIN;
    const admin = await servers[0].connect();
    await admin.ok("ACL", "SETUSER", name, "on", `>${password}`, `~${KEY_PREFIX}*`, "+@all", "-@dangerous");
    return servers;
  };
}

function atDepths(
  name: string,
  topology: Topology,
  driver: Driver,
  pipelines: readonly number[],
): Workload[] {
  return pipelines.map((pipeline) =>
    workload({
      name: `${name}, ${pipeline === 1 ? "no pipeline" : `pipeline ${pipeline}`}`,
      section: "an application's mix",
      topology,
      data: DATA,
      driver,
      clients: 200,
      pipeline,
      runMs: 400,
      warmUps: 2,
      // Reads of deleted keys miss.
      counters: { ...EXECUTED, keyspace_hits: 0.5, keyspace_misses: 0.001 },
    }),
  );
}

const WORKLOADS: readonly Workload[] = [
  ...atDepths("plain", singleNode, PLAIN, [16, 4, 1]),
  ...atDepths("restricted user and AOF", withUser(loggedNode), RESTRICTED, [16, 1]),
  ...atDepths("restricted user, AOF and replica", withUser(replicatedMaster), RESTRICTED, [16, 4, 1]),
];

export const run = (options: Options): Promise<Findings> => compareWorkloads(WORKLOADS, options);
