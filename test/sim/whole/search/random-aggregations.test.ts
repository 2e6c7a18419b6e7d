// Compares random aggregations with a plain computation, on one node and on a cluster. A user with key patterns must
// also get the same replies as when the forbidden keys do not exist.
import { expect } from "bun:test";
import { slotOf } from "../../../support/load/slots.ts";
import { variants } from "../../../support/repetitions.ts";
import { type Plain, printRequest } from "../../../support/resp.ts";
import type { Simulation } from "../../io/simulation.ts";
import { SLOT_COUNT } from "../cluster.ts";
import { Connection, isError, PORT } from "../connection.ts";
import { scenario, startCluster } from "../steps.ts";
import { expectTable, Failure, type Table } from "./aggregations/tables.ts";
import { type Trial, Trials } from "./aggregations/trials.ts";
import { answerOf } from "./comparison.ts";
import { Documents } from "./documents.ts";
import { TooClose } from "./evaluator.ts";
import { type Document, documentsOf, scan, withByteStrings } from "./scan.ts";
import { creationOf, ELEMENT_TYPES, randomSchema, type Schema } from "./schemas.ts";
import { RESTRICTED_KEYS, RESTRICTED_RULES, RESTRICTED_USER, Testbed } from "./testbed.ts";
import { type Request, Writes } from "./writes.ts";

interface Size {
  readonly masters: number;
  readonly keys: number;
  readonly indexes: number;
  readonly trials: number;
}

/** The engine passes on matches in batches of 256. Index 0 has about 40% of the keys. */
const SIZES: Size[] = [
  { masters: 1, keys: 800, indexes: 2, trials: 60 },
  { masters: 3, keys: 120, indexes: 4, trials: 80 },
  { masters: 1, keys: 30, indexes: 8, trials: 600 },
  { masters: 3, keys: 30, indexes: 8, trials: 400 },
  { masters: 3, keys: 3000, indexes: 2, trials: 100 },
];

for (const size of variants(SIZES, 0, 1))
  scenario(`aggregations equal a plain computation: ${size.keys} keys on ${size.masters} masters`, (sim) =>
    run(sim, size),
  );

const keyOf = (write: Request): string => (write[1] as Buffer).toString("latin1");

async function run(sim: Simulation, size: Size): Promise<void> {
  const { random } = sim;
  const format = { elementType: random.pick(ELEMENT_TYPES), dimensions: random.pick([3, 4, 17]) };
  const servers =
    size.masters === 1
      ? [(await Testbed.start(sim, format, false)).master]
      : (await startCluster(sim, { masters: size.masters, directives: { user: RESTRICTED_RULES } })).servers;
  const connect = (): Connection[] =>
    servers.map(({ host }) => new Connection(sim, host, PORT, withByteStrings));
  const [admin, user] = [connect(), connect()];
  for (const connection of user) await connection.must("AUTH", RESTRICTED_USER, "any password");

  const documents = new Documents(random, size.keys, format);
  const writer = new Writes(random, documents);
  // The first request of a replacement deletes the key.
  const writes = Array.from({ length: 2 * size.keys }, () =>
    writer.replacement().slice(0, random.chance(0.05) ? 1 : 2),
  ).flat();
  const schemas = Array.from({ length: size.indexes }, (_, i) => randomSchema(random, i, format));
  const generators = schemas.map((schema) => new Trials(random, documents, schema));
  const trials = Array.from({ length: size.trials }, () => random.pick(generators).next());
  const nodeOf = new Map(trials.map((trial) => [trial, random.below(servers.length)]));
  const lateSchemas = schemas.filter(() => random.chance(0.3));
  // A user that may read all keys with an index's prefixes gets unsorted rows in the index's own order, which depends
  // on when the node indexed each key. The comparison with the plain computation still applies.
  const isFullyReadable = ({ prefixes }: Schema): boolean => String(prefixes) === "a:b:";
  const repeatable = trials.filter(
    ({ request, schema }) => !request.includes("RANDOM_SAMPLE") && !isFullyReadable(schema),
  );

  const permittedWrites = writes.filter((write) => RESTRICTED_KEYS.test(keyOf(write)));
  await fill(admin, schemas, lateSchemas, permittedWrites);
  const withoutForbidden = new Map<Trial, Plain>();
  for (const trial of repeatable) withoutForbidden.set(trial, await ask(user, nodeOf.get(trial)!, trial));
  for (const { name } of schemas) await admin[0]!.must("FT.DROPINDEX", name);
  for (const connection of admin) await connection.must("FLUSHALL");

  await fill(admin, schemas, lateSchemas, writes);
  const keyspace = (await Promise.all(admin.map(scan))).flat();
  const indexed = new Map(schemas.map((schema) => [schema, documentsOf(schema, keyspace)]));
  let nonEmptyCount = 0;
  for (const trial of trials) {
    const [node, all] = [nodeOf.get(trial)!, indexed.get(trial.schema)!];
    let name = "default";
    try {
      if (await check(admin[node]!, trial, await ask(admin, node, trial), all)) nonEmptyCount++;
      name = RESTRICTED_USER;
      const reply = await ask(user, node, trial);
      const permitted = all.filter(({ key }) => RESTRICTED_KEYS.test(key));
      await check(user[node]!, trial, reply, permitted);
      if (withoutForbidden.has(trial))
        expect(reply, "the reply without the forbidden keys").toEqual(withoutForbidden.get(trial)!);
    } catch (cause) {
      const request = trial.request.map((word) => printRequest([word])).join(" ");
      throw new Error(`${creationOf(trial.schema).join(" ")}\n${request}\nas ${name}: ${cause}`, { cause });
    }
  }
  expect(nonEmptyCount).toBeGreaterThan(size.trials / 8);
  for (const connection of [...admin, ...user]) connection.close();
}

/** @param lateSchemas the indexes that are created after the writes */
async function fill(
  masters: readonly Connection[],
  schemas: readonly Schema[],
  lateSchemas: readonly Schema[],
  writes: readonly Request[],
): Promise<void> {
  for (const schema of schemas)
    if (!lateSchemas.includes(schema)) await masters[0]!.must(...creationOf(schema));
  const ownerOf = (write: Request): number =>
    Math.floor(((slotOf(keyOf(write)) + 0.5) * masters.length) / SLOT_COUNT);
  await Promise.all(
    masters.map((master, i) => master.mustAll(writes.filter((write) => ownerOf(write) === i))),
  );
  for (const schema of lateSchemas) await masters[0]!.must(...creationOf(schema));
}

/** Returns an error, or the total and the rows. Reads a cursor to its end, through all nodes in turn. */
async function ask(nodes: readonly Connection[], node: number, { request, schema }: Trial): Promise<Plain> {
  const reply = await nodes[node]!.call(...request);
  if (!Array.isArray(reply)) return reply;
  if (request[0] === "FT.HYBRID") return [reply[1], ...reply[3]];
  if (!request.includes("WITHCURSOR")) return reply;
  const [table, firstId] = reply as [Plain[], number];
  for (let id = firstId, next = node + 1; id !== 0; next++) {
    const chunk = await nodes[next % nodes.length]!.call("FT.CURSOR", "READ", schema.name, id);
    if (isError(chunk)) throw new Error(`FT.CURSOR READ: ${chunk}`);
    table.push(...(chunk as Plain[][])[0]!.slice(1));
    id = (chunk as number[])[1]!;
  }
  return table;
}

/** Returns true if the reply was compared and had rows. */
async function check(
  connection: Connection,
  trial: Trial,
  reply: Plain,
  documents: readonly Document[],
): Promise<boolean> {
  const scored = trial.scoring === undefined ? [] : answerOf(await connection.call(...trial.scoring)).rows;
  let table: Table;
  try {
    table = trial.expected(documents, new Map(scored.map(({ key, score }) => [key, score])));
  } catch (error) {
    if (error instanceof Failure)
      expect(reply).toMatch(/^-(Could not find the value|Could not convert value|Invalid type for argument)/);
    else if (!(error instanceof TooClose)) throw error;
    return false;
  }
  if (!Array.isArray(reply)) throw new Error(`the reply is ${reply}`);
  expectTable(reply, table);
  return reply.length > 1;
}
