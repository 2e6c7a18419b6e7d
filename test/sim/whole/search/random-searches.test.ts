// Compares random searches after random writes with a plain scan of the keyspace, on a master and on its replica.
import { expect } from "bun:test";
import { variants } from "../../../support/repetitions.ts";
import { type Plain, printRequest } from "../../../support/resp.ts";
import type { Simulation } from "../../io/simulation.ts";
import { Connection, isError, PORT } from "../connection.ts";
import type { Server } from "../server.ts";
import { scenario } from "../steps.ts";
import { answerOf, expectResults, expectSomeNeighbours } from "./comparison.ts";
import { Documents } from "./documents.ts";
import { evaluate, TooClose } from "./evaluator.ts";
import { requestOf } from "./printing.ts";
import { Queries, type Search } from "./queries.ts";
import { type Document, documentsOf, scan, withByteStrings } from "./scan.ts";
import { creationOf, ELEMENT_TYPES } from "./schemas.ts";
import { RESTRICTED_KEYS, RESTRICTED_USER, Testbed } from "./testbed.ts";
import { EXPECTED_ERRORS, type Request, Writes } from "./writes.ts";

interface Size {
  readonly keys: number;
  readonly indexes: number;
  /** A round has one event, many writes and many searches. */
  readonly rounds: number;
  /** A master without a replica logs no writes, which must not affect its indexes. */
  readonly hasReplica: boolean;
}

/** Ten rounds have every event. From 600 keys, postings and trees have several blocks. */
const SIZES: Size[] = [
  { keys: 30, indexes: 4, rounds: 10, hasReplica: false },
  { keys: 600, indexes: 3, rounds: 10, hasReplica: true },
  { keys: 30, indexes: 6, rounds: 300, hasReplica: true },
  { keys: 300, indexes: 4, rounds: 100, hasReplica: false },
  { keys: 6000, indexes: 2, rounds: 10, hasReplica: true },
];
const SEARCHES_PER_ROUND = 20;
/** The server searches an HNSW index with at most this many vectors exactly. */
const MAX_EXACT_VECTORS = 1000;

interface Trial {
  readonly search: Search;
  readonly request: Request;
  readonly isRestricted: boolean;
}

for (const size of variants(SIZES, 0, 1))
  scenario(`searches equal a scan: ${size.keys} keys, ${size.rounds} rounds`, (sim) => run(sim, size));

async function run(sim: Simulation, size: Size): Promise<void> {
  const { random } = sim;
  const format = { elementType: random.pick(ELEMENT_TYPES), dimensions: random.pick([3, 4, 5, 17, 33]) };
  const documents = new Documents(random, size.keys, format);
  const writes = new Writes(random, documents);
  const testbed = await Testbed.start(sim, format, size.hasReplica);
  const events = Object.entries(testbed.events());
  let pendingEvents: typeof events = [];
  let nonEmptyCount = 0;
  for (let i = 0; i < size.indexes; i++) await testbed.createIndex(i);

  for (let round = 0; round < size.rounds; round++) {
    // Refill the keyspace when it has shrunk.
    const missing = Math.max(0, size.keys * 0.6 - Number(await testbed.master.must("DBSIZE")));
    const requests = [
      ...Array.from({ length: missing * 1.5 }, () => writes.replacement()),
      ...Array.from({ length: Math.max(40, size.keys / 5) }, () => writes.change()),
    ].flat();
    if (pendingEvents.length === 0) pendingEvents = random.shuffle(events);
    const [name, event] = pendingEvents.pop()!;
    sim.note(`* round ${round}: ${name}`);
    // The searches directly follow either the writes or the event.
    if (random.chance(0.6)) await send(sim, testbed.master, requests.splice(0), []);
    await send(
      sim,
      testbed.master,
      Array.from({ length: size.keys / 10 }, () => writes.expiry()),
      [],
    );
    await event();
    const queries = testbed.schemas.map((schema) => new Queries(random, documents, schema));
    const searches = [
      ...queries.map((each) => each.listing()),
      ...Array.from({ length: SEARCHES_PER_ROUND }, () => random.pick(queries).search()),
    ];
    const trials = random.shuffle(searches).map((search): Trial => ({
      search,
      request: requestOf(search, random),
      isRestricted: random.chance(0.2),
    }));
    nonEmptyCount += await compare(sim, testbed, requests, trials);
  }
  expect(nonEmptyCount).toBeGreaterThan((size.rounds * SEARCHES_PER_ROUND) / 4);
}

/** Returns the number of searches that were compared and had results. */
async function compare(
  sim: Simulation,
  testbed: Testbed,
  writes: readonly Request[],
  trials: readonly Trial[],
): Promise<number> {
  const replies = [await send(sim, testbed.master, writes, trials)];
  await testbed.untilReplicated();
  for (const replica of testbed.replicas) replies.push(await send(sim, replica, [], trials));
  // The scan comes last, because it deletes what has expired.
  const connection = new Connection(sim, testbed.master.host, PORT, withByteStrings);
  const keyspace = await scan(connection);
  connection.close();
  const indexed = new Map(testbed.schemas.map((schema) => [schema, documentsOf(schema, keyspace)]));
  return trials.filter((trial, i) =>
    check(
      trial,
      indexed.get(trial.search.schema)!,
      replies.map((ofNode) => ofNode[i]!),
    ),
  ).length;
}

/** Sends the writes and the searches in one pipeline. Returns the replies to the searches. */
async function send(
  sim: Simulation,
  { host }: Server,
  writes: readonly Request[],
  trials: readonly Trial[],
): Promise<Plain[]> {
  const connection = new Connection(sim, host, PORT, withByteStrings);
  const searches = trials.flatMap(({ request, isRestricted }) => [
    ["AUTH", isRestricted ? RESTRICTED_USER : "default", "any password"],
    request,
  ]);
  const replies = await connection.pipeline([...writes, ...searches]);
  connection.close();
  for (const [i, request] of writes.entries())
    for (const reply of [replies[i]].flat())
      if (isError(reply) && !EXPECTED_ERRORS.test(reply))
        throw new Error(`${printRequest(request)}: ${reply}`);
  expect(replies.slice(writes.length).filter((_, i) => i % 2 === 0)).toEqual(trials.map(() => "OK"));
  return replies.slice(writes.length).filter((_, i) => i % 2 === 1);
}

/**
 * Returns true if the search was compared and had results.
 * @param replies the master's reply first
 */
function check(
  { search, request, isRestricted }: Trial,
  documents: readonly Document[],
  replies: readonly Plain[],
): boolean {
  try {
    expect(replies.filter((reply) => !Array.isArray(reply))).toEqual([]);
    const visible = documents.filter(({ key }) => !isRestricted || RESTRICTED_KEYS.test(key));
    const results = evaluate(search, visible);
    if (search.isApproximate && documents.length > MAX_EXACT_VECTORS)
      for (const reply of replies) expectSomeNeighbours(search, answerOf(reply), visible, results);
    else {
      expectResults(search, answerOf(replies[0]!), results);
      expect(replies.at(-1), "the replica's reply").toEqual(replies[0]);
    }
    return results.length > 0;
  } catch (cause) {
    if (cause instanceof TooClose) return false;
    const context = [creationOf(search.schema).join(" "), request[2], printRequest(request.slice(3))];
    throw new Error(`${context.join("\n")}\nas ${isRestricted ? RESTRICTED_USER : "default"}: ${cause}`, {
      cause,
    });
  }
}
