// Tests the parsing and formatting of nodes.conf, the file in which a node saves its cluster state.
import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { createMachine } from "../../../src/cluster/machine.ts";
import {
  NodesConfError,
  describeNodes,
  formatNodesConf,
  parseNodesConf,
} from "../../../src/cluster/nodes-conf.ts";
import { DEFAULT_OPTIONS } from "../../../src/cluster/options.ts";
import { Random } from "../../support/random.ts";

const A = "a".repeat(40);
const B = "b".repeat(40);
const C = "c".repeat(40);
const VARS = "vars currentEpoch 5 lastVoteEpoch 4\n";
const KEYSPACE = { countKeysInSlot: () => 0, isEmpty: () => true };

const load = (text: string): ReturnType<typeof createMachine> =>
  createMachine(
    parseNodesConf(text),
    () => 0.5,
    { ...DEFAULT_OPTIONS, port: 7001, busPort: 17_001 },
    KEYSPACE,
    1_700_000_000_000,
  );

const FILE = [
  `${A} 10.0.0.1:7001@17001 myself,master - 0 0 3 connected 0-99 200 [99->-${B}] [300-<-${B}]`,
  `${B} 10.0.0.2:7002@17002,two.example master,nofailover - 0 1600000000000 2 disconnected 300-400`,
  `${C} 10.0.0.3:7003@17003 slave,fail? ${B} 0 1600000000001 2 disconnected`,
  "vars currentEpoch 5 lastVoteEpoch 4",
  "",
].join("\n");

test("parsing and formatting nodes.conf reproduces the file", () => {
  expect(formatNodesConf(load(FILE).state)).toBe(FILE);
});

test("CLUSTER NODES matches nodes.conf without the vars line", () => {
  expect(describeNodes(load(FILE).state)).toBe(FILE.split("\n").slice(0, 3).join("\n") + "\n");
});

test("fields that newer Redis versions add after the hostname are ignored", () => {
  const newer = FILE.replace(
    "two.example",
    "two.example,shard-id=0123456789abcdef0123456789abcdef01234567,nodename=two",
  ).replace("@17003", "@17003,,tls-port=0,shard-id=0123456789abcdef0123456789abcdef01234567");
  expect(formatNodesConf(load(newer).state)).toBe(FILE);
});

const withVariables = (text: string): string => `${FILE.trimEnd()} ${text}\n`;
const RECORD = `record-${C}-4-2-${B}-binding-3.700-${B}.1f-${C}.0`;

test("the records, promises and voter sets of the shards survive a restart", () => {
  const file = withVariables(
    `${RECORD} 5 voters-${C}-4-2-${A}.${B}-${A} 1 record-${B}-1-0-${A}-advisory-.0 0`,
  );
  const { state } = load(file);
  expect(state.shards.get(C)).toMatchObject({
    record: { epoch: 4, version: 2, master: B },
    promisedEpoch: 5,
    voters: { sets: [[A, B], [A]] },
  });
  expect(formatNodesConf(state)).toBe(file);
});

test.each([`${RECORD}-x 5`, `${RECORD} -1`, `voters-${C}-4-2-${A} 1`, `${RECORD} 5 voters-${C}-4-2-x 1`])(
  "a damaged record or voter set is rejected: %#",
  (text) => expect(() => parseNodesConf(withVariables(text))).toThrow(NodesConfError),
);

test.each([
  `rivals ${B},${C}`,
  `fenced-${B} 4`,
  `revoked-${B} 4`,
  `yielded-${C} 1`,
  "durable-1a81d4b6 1",
  "formerMasterEpoch 2",
])("a variable of an earlier format is skipped: %s", (text) => {
  expect(formatNodesConf(load(withVariables(text)).state)).toBe(FILE);
});

test("an address may be IPv6 and may omit the bus port", () => {
  const [node] = parseNodesConf(`${A} fe80::1:7001 myself,master - 0 0 0 connected\n${VARS}`).nodes;
  expect(node).toMatchObject({ ip: "fe80::1", port: 7001, busPort: 17_001 });
});

describe("an invalid file is rejected with the line number", () => {
  test.each([
    [1, "nonsense"],
    [1, `${A} 10.0.0.1:7001@17001 myself,master - 0 0 0`],
    [1, `${A.slice(1)} 10.0.0.1:7001@17001 myself,master - 0 0 0 connected`],
    [1, `${A} 10.0.0.1 myself,master - 0 0 0 connected`],
    [1, `${A} 10.0.0.1:7001@17001 myself,ruler - 0 0 0 connected`],
    [1, `${A} 10.0.0.1:7001@17001 myself,master - 0 0 x connected`],
    [1, `${A} 10.0.0.1:7001@17001 myself,master - 0 0 0 connected 16384`],
    [1, `${A} 10.0.0.1:7001@17001 myself,master - 0 0 0 connected 5-3`],
    [1, `${A} 10.0.0.1:7001@17001 myself,master - 0 0 0 connected [5-x-${B}]`],
    [
      2,
      `${A} 10.0.0.1:7001@17001 myself,master - 0 0 0 connected\n${B} 10.0.0.2:7002 slave self 0 0 0 connected`,
    ],
    [2, `${A} 10.0.0.1:7001@17001 myself,master - 0 0 0 connected\nvars currentEpoch minus lastVoteEpoch 1`],
    [1, `${A} 10.0.0.1:7001@17001 master - 0 0 0 connected`],
  ])("line %d of %p", (line, text) => {
    let error: unknown;
    try {
      parseNodesConf(text);
    } catch (thrown) {
      error = thrown;
    }
    expect(error).toBeInstanceOf(NodesConfError);
    expect((error as NodesConfError).line).toBe(line);
    expect((error as NodesConfError).message).toStartWith(`line ${line}: `);
  });
});

test("a file truncated at any point is rejected, because votes and slots would be lost", () => {
  for (let length = 1; length < FILE.length; length++) {
    expect(() => parseNodesConf(FILE.slice(0, length))).toThrow(NodesConfError);
  }
});

test("arbitrary text is either parsed or rejected with NodesConfError", async () => {
  const word = fc.constantFrom(
    A,
    B,
    "-",
    "myself,master",
    "slave",
    "1.2.3.4:1@2",
    "0",
    "5-9",
    "connected",
    "vars",
    "x\ny",
  );
  await fc.assert(
    fc.property(fc.array(word, { maxLength: 30 }), (words) => {
      try {
        parseNodesConf(words.join(" "));
      } catch (error) {
        expect(error).toBeInstanceOf(NodesConfError);
      }
    }),
    { numRuns: 500 },
  );
});

test("a new node's ID comes from the injected random source", () => {
  const empty = { nodes: [], currentEpoch: 0, lastVoteEpoch: 0, leaving: new Map() };
  const make = (seed: number): string => {
    const random = new Random(seed);
    return createMachine(empty, () => random.unit(), DEFAULT_OPTIONS, KEYSPACE, 0).state.myself.id;
  };
  expect(make(1)).toMatch(/^[0-9a-f]{40}$/);
  expect(make(1)).toBe(make(1));
  expect(make(1)).not.toBe(make(2));
});
