// Tests the stream commands that are prepared in steps: trims under DELREF or ACKED, and a group's first CLAIM. The
// model is a node that prepares nothing, which the conformance tests compare with Redis.
import { describe, expect, test } from "bun:test";
import { finishRequests, flushData, releaseRequests } from "../../../../src/embed/nodes/node-reset.ts";
import { unconnected } from "../../../../src/io/sockets.ts";
import { BLOCK_SIZE } from "../../../../src/log/spare-blocks.ts";
import type { Node } from "../../../../src/server/node.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { nextIteration, readLog, replay, repliesOf, run, untilOutput } from "../../../support/deferred.ts";
import { eventually } from "../../../support/eventually.ts";
import { bareNode, Peer } from "../../../support/node.ts";
import { type Random, seeded } from "../../../support/random.ts";
import { repetitions } from "../../../support/repetitions.ts";
import type { Plain } from "../../../support/resp.ts";

const scope = fileScope();
const CONSUMERS = ["ann", "bob", "cy"];
/** Runs a command on keys that it does not declare, so it cannot wait for a locked key. */
const UNDECLARED = "return redis.pcall(unpack(ARGV))";

const DIRECTIVES = { "stream-node-max-entries": "3" };

const newNode = (): Node => bareNode(scope, DIRECTIVES);

function modelNode(): Node {
  const node = newNode();
  Object.assign(node.keys.streamSteps, { isLongTrim: () => false, nextKeyToIndex: () => 0 });
  return node;
}

const isPreparing = ({ clients }: Node): boolean =>
  [...clients.all()].some(({ state }) => state.kind === "deferred");

const range = (from: number, to: number): number[] =>
  Array.from({ length: to - from + 1 }, (_, i) => from + i);
const sendAll = (peer: Peer, lines: readonly string[]): string => peer.mustChunk(`${lines.join("\r\n")}\r\n`);

/** The entries 1 to `count` of the stream `s`, all pending in the group `g`. */
const pendingStream = (count: number): string[] => [
  ...range(1, count).map((id) => `XADD s ${id} f v`),
  "XGROUP CREATE s g 0",
  "XREADGROUP GROUP g ann STREAMS s >",
];

/** Entries, listpacks, and pending IDs with their owners. The nodes' clocks differ, so times are left out. */
async function stateOf(peer: Peer): Promise<Plain> {
  const state = [await run(peer, "XRANGE s - +"), await run(peer, "XLEN s")];
  const info = (await run(peer, "XINFO STREAM s")) as Plain[];
  for (const field of ["max-deleted-entry-id", "recorded-first-entry-id"])
    state.push(info[info.indexOf(field) + 1]!);
  for (const group of ["g", "h"])
    for (const consumer of ["", ...CONSUMERS]) {
      const pending = await run(peer, `XPENDING s ${group} - + 100000 ${consumer}`.trim());
      state.push(Array.isArray(pending) ? pending.map(([id, owner]) => `${id} ${owner}`) : pending);
    }
  return state;
}

/** Returns the IDs that CLAIM takes, in their order. */
async function claimed(peer: Peer, group: string): Promise<Plain> {
  const reply = await run(peer, `XREADGROUP GROUP ${group} cy CLAIM 0 STREAMS s >`);
  return Array.isArray(reply) ? (reply[0][1] as Plain[][]).map(([id]) => id!) : reply;
}

/** A few runs of IDs, or scattered IDs. */
function someIds(random: Random, count: number): string {
  if (random.chance(0.3))
    return range(0, random.below(8))
      .map(() => random.between(1, count))
      .join(" ");
  const from = random.between(1, count);
  return range(from, random.between(from, count)).join(" ");
}

function randomChange(random: Random, count: number): string {
  const group = random.pick(["g", "h"]);
  const id = random.between(1, count);
  return random.weighted([
    [5, () => `XACK s ${group} ${someIds(random, count)}`],
    [1, () => `XDEL s ${range(id, id + random.below(8)).join(" ")}`],
    [1, () => `XNACK s ${group} FAIL IDS 1 ${id} FORCE`],
    [1, () => `XCLAIM s ${group} bob 0 ${id} FORCE TIME ${random.between(1, 1000)}`],
    [1, () => `XAUTOCLAIM s ${group} ann 0 ${id} COUNT 2`],
    [1, () => `XREADGROUP GROUP ${group} bob COUNT 5 STREAMS s >`],
    [0.5, () => `XREADGROUP GROUP ${group} ann COUNT 1 CLAIM 100000000 STREAMS s >`],
    [0.5, () => `XACKDEL s ${group} IDS 1 ${id}`],
    [0.5, () => `XGROUP DELCONSUMER s ${group} ${random.pick(CONSUMERS)}`],
    [0.5, () => `XTRIM s MINID ${random.below(count / 8)}`],
  ]);
}

function randomStream(random: Random, count: number): string[] {
  const lines = range(1, count).map((id) => `XADD s ${id} f v`);
  for (const group of ["g", "h"]) {
    lines.push(`XGROUP CREATE s ${group} 0`);
    for (const consumer of CONSUMERS)
      lines.push(
        `XREADGROUP GROUP ${group} ${consumer} COUNT ${random.between(count / 5, count / 2)} STREAMS s >`,
      );
    if (random.chance(0.4)) lines.push(`XACK s ${group} ${range(random.between(1, 9), count).join(" ")}`);
  }
  return [...lines, ...range(0, random.below(8)).map(() => randomChange(random, count))];
}

function randomTrim(random: Random, count: number): string {
  const [operator, limit] = random.chance(0.8) ? ["=", ""] : ["~", ` LIMIT ${random.below(count)}`];
  const threshold = random.chance(0.5)
    ? `MAXLEN ${operator} ${random.below(random.pick([3, count]))}`
    : `MINID ${operator} ${count + 5 - random.below(random.pick([9, count]))}`;
  const options = `${random.pick(["ACKED", "DELREF"])} ${threshold}${limit}`;
  return random.chance(0.7) ? `XTRIM s ${options}` : `XADD s ${options} ${count + 1}-* f v`;
}

test("random trims and claims equal the model's, also on a replica and with scripts between the steps", () =>
  seeded(async (random) => {
    const [node, replicaNode] = [newNode(), newNode()];
    const [client, other, model, replica] = [node, node, modelNode(), replicaNode].map(
      (each) => new Peer(each),
    );
    const takeLog = readLog(node);
    /** Runs a request, and perhaps a change during its preparation. The model gets them in their effective order. */
    const interleave = async (count: number, send: (peer: Peer) => Promise<Plain>): Promise<void> => {
      const sent = send(client!);
      for (let i = random.below(count / 3); i > 0 && isPreparing(node); i--) await nextIteration();
      if (random.chance(0.4) && isPreparing(node)) {
        const change = randomChange(random, count).split(" ");
        for (const peer of [other!, model!]) peer.must("EVAL", UNDECLARED, 0, ...change);
      }
      expect(await sent).toEqual(await send(model!));
    };
    for (let round = 0; round < repetitions(25, 300); round++) {
      // The larger size gives the ID trees three levels.
      const count = round % 25 === 24 ? 1500 : 150;
      for (const line of ["DEL s", ...randomStream(random, count)])
        for (const peer of [client!, model!]) expect(String(await run(peer, line))).not.toMatch(/^-[A-Z]/);
      for (let trims = 0; trims < 2; trims++) {
        const trim = randomTrim(random, count);
        const inScript = random.chance(0.2);
        await interleave(count, async (peer) =>
          inScript ? peer.must("EVAL", UNDECLARED, 0, ...trim.split(" ")) : run(peer, trim),
        );
        const state = await stateOf(model!);
        expect(await stateOf(client!), trim).toEqual(state);
        expect(await run(client!, "XINFO STREAM s"), trim).toEqual(await run(model!, "XINFO STREAM s"));
        await replay(replicaNode, takeLog());
        expect(await stateOf(replica!), trim).toEqual(state);
      }
      await interleave(count, (peer) => claimed(peer, "g"));
    }
  }));

function bench(lines = pendingStream(90)): { node: Node; client: Peer; other: Peer } {
  const node = newNode();
  const [client, other] = [new Peer(node), new Peer(node)];
  sendAll(client, lines);
  return { node, client, other };
}

describe("a long trim", () => {
  test("takes a step per listpack, is invisible until its last step, and leaves little to that step", async () => {
    const { node, client, other } = bench();
    const takeLog = readLog(node);
    client.submit("XTRIM", "s", "MAXLEN", 1, "DELREF");
    const { output, iterations } = await untilOutput(client, () => {
      expect(other.must("XLEN", "s")).toBe(":90\r\n");
      expect(other.must("XPENDING", "s", "g")).toStartWith("*4\r\n:90\r\n");
      expect(takeLog()).toHaveLength(0);
    });
    expect(output).toBe(":89\r\n");
    expect(iterations).toBeGreaterThan(25);
    // The plan's records have three IDs. The last step propagates each ID on its own.
    const idCounts = (repliesOf(takeLog().toString("latin1")) as Plain[][])
      .filter(([name]) => name === "XACK")
      .map(({ length }) => length - 3);
    expect(idCounts).toEqual([...Array(29).fill(3), 1, 1]);
  });

  test.each([
    ["ACKED", "PING", "XACK s g 2"],
    ["ACKED", "XACK s g 2", "XCLAIM s g bob 0 2 FORCE"],
    ["ACKED", "XACK s g 2", "XGROUP CREATE s h 0"],
    ["DELREF", "XGROUP CREATE s h 0", "XREADGROUP GROUP h bob COUNT 2 STREAMS s >"],
    ["DELREF", "PING", "XDEL s 2"],
    ["DELREF", "PING", "XDELEX s IDS 1 2"],
    ["DELREF", "PING", "XACKDEL s g IDS 1 2"],
    ["DELREF", "PING", "XNACK s g FAIL IDS 1 2"],
    ["DELREF", "PING", "XTRIM s MINID 5"],
    ["ACKED", "PING", "XGROUP DELCONSUMER s g ann"],
    ["ACKED", "XDEL s 2", "XAUTOCLAIM s g bob 0 0"],
  ])("under %s, after %s, ignores its plan if a script runs %s", async (policy, setUp, change) => {
    const lines = [...pendingStream(30), setUp];
    const [{ node, client, other }, replica] = [bench(lines), bench(lines)];
    const model = new Peer(modelNode());
    const takeLog = readLog(node);
    const trim = `XTRIM s MAXLEN 1 ${policy}`;
    sendAll(model, [...lines, change, trim]);
    sendAll(client, [trim]);
    await untilOutput(client, (i) => i === 5 && other.must("EVAL", UNDECLARED, 0, ...change.split(" ")));
    await replay(replica.node, takeLog());
    const state = await stateOf(model);
    expect([await stateOf(client), await stateOf(replica.client)]).toEqual([state, state]);
  });

  test("makes writes to its stream wait in their order, and serves all other requests", async () => {
    const { node, client, other } = bench();
    const [first, second] = [new Peer(node), new Peer(node)];
    client.submit("XTRIM", "s", "MAXLEN", 1, "DELREF");
    expect(sendAll(first, ["MULTI", "XACK s g 1", "XADD s 100 f v", "EXEC"])).not.toContain("*2");
    second.submit("EVAL", "return redis.call('XLEN', KEYS[1])", 1, "s");
    expect(other.must("XADD", "t", 1, "f", "v")).toBe("$3\r\n1-0\r\n");
    expect(other.must("INFO", "clients")).toContain("blocked_clients:0");
    expect((await untilOutput(client)).output).toBe(":89\r\n");
    expect(repliesOf(first.takeOutput() + second.takeOutput())).toEqual([[0, "100-0"], 2]);
  });

  test("is prepared before EXEC, and does not use the plan for a copy of the stream", async () => {
    const { node, client } = bench();
    const replicaNode = bench().node;
    const takeLog = readLog(node);
    sendAll(client, ["MULTI", "COPY s t", "XTRIM t MAXLEN 1 DELREF", "XTRIM s MAXLEN 1 DELREF"]);
    client.submit("EXEC");
    const { output, iterations } = await untilOutput(client);
    expect([repliesOf(output), iterations > 25]).toEqual([[[1, 89, 89]], true]);
    await replay(replicaNode, takeLog());
    for (const key of ["s", "t"])
      expect(new Peer(replicaNode).must("XPENDING", key, "g")).toStartWith("*4\r\n:1\r\n");
  });

  test("is propagated in full if the log gains its first reader between the steps", async () => {
    const { node, client } = bench();
    const replicaNode = bench().node;
    client.submit("XTRIM", "s", "MAXLEN", 1, "DELREF");
    for (let i = 0; i < 10; i++) await nextIteration();
    const takeLog = readLog(node);
    await untilOutput(client);
    await replay(replicaNode, takeLog());
    expect(await stateOf(new Peer(replicaNode))).toEqual(await stateOf(client));
  });

  test("is propagated in full if it is rejected, and its pipeline repeats it after the log has gained a reader", async () => {
    const { node, client, other } = bench();
    const replica = bench();
    sendAll(client, [
      "XTRIM s MAXLEN 1 DELREF",
      "CONFIG SET min-replicas-to-write 0",
      "XTRIM s MAXLEN 1 DELREF",
    ]);
    other.must("CONFIG", "SET", "min-replicas-to-write", 1);
    let takeLog!: () => Buffer;
    node.config.onChange("min-replicas-to-write", () => void (takeLog = readLog(node)));
    expect((await untilOutput(client)).output).toMatch(/^-NOREPLICAS.*:89\r\n$/s);
    await replay(replica.node, takeLog());
    expect(await stateOf(replica.client)).toEqual(await stateOf(client));
  });

  test("does not take a block of the log for a few records", async () => {
    const { node, client } = bench();
    node.backlog.window = 1 << 20;
    for (let id = 2; id < 22; id++)
      expect([await run(client, `XACK s g ${id}`), await run(client, "XTRIM s MAXLEN 1 ACKED")]).toEqual([
        1, 1,
      ]);
    expect(node.backlog.memoryBytes).toBe(BLOCK_SIZE);
  });

  test("runs with the rest of its pipeline although the client closes, and so does a waiting write", async () => {
    const { node, client, other } = bench();
    const writer = new Peer(node);
    sendAll(client, ["XTRIM s MAXLEN 1 DELREF", "SET after 1"]);
    sendAll(writer, ["XADD s 100 f v"]);
    client.close();
    writer.close();
    expect(await run(other, "XADD s 101 f v")).toBe("101-0");
    expect([await run(other, "XLEN s"), await run(other, "GET after")]).toEqual([3, "1"]);
    expect(node.clients.count).toBe(1);
  });

  test.each(["BLPOP q 0", "BLMPOP 0 1 q LEFT"])(
    "does not let %s of a closed client take an element",
    async (pop) => {
      const { node, client, other } = bench();
      sendAll(client, ["XTRIM s MAXLEN 1 DELREF", "SET before 1", pop]);
      client.close();
      other.must("RPUSH", "q", "job");
      expect(await run(other, "XADD s 101 f v")).toBe("101-0");
      expect([await run(other, "GET before"), await run(other, "LLEN q")]).toEqual(["1", 1]);
      expect(node.clients.count).toBe(1);
    },
  );

  test("lets a connected client pop after it", async () => {
    const { client, other } = bench();
    sendAll(client, ["XTRIM s MAXLEN 1 DELREF", "BLPOP q 0"]);
    other.must("RPUSH", "q", "job");
    expect(repliesOf((await untilOutput(client)).output)).toEqual([89, ["q", "job"]]);
  });

  test("leaves later input in the socket, so that a long pipeline does not exceed the input limit", async () => {
    const { node, other } = bench();
    other.must("CONFIG", "SET", "client-query-buffer-limit", "1mb");
    let output = "";
    const connection = unconnected(
      (bytes) => (output += Buffer.from(bytes).toString()),
      undefined,
      "127.0.0.1",
    );
    scope.defer(() => connection.close());
    connection.handler = node.clients.accept(connection)!;
    const writes = `SET k ${"v".repeat(10_000)}\r\n`.repeat(20);
    connection.onData(new TextEncoder().encode("XTRIM s MAXLEN 1 DELREF\r\n"));
    for (let i = 0; i < 10; i++) connection.onData(new TextEncoder().encode(writes));
    expect([connection.isPaused, connection.isClosed]).toEqual([true, false]);
    await eventually(() => output === `:89\r\n${"+OK\r\n".repeat(200)}`);
    expect(connection.isPaused).toBe(false);
  });

  test("runs before a reset deletes the data", async () => {
    const { node, client, other } = bench();
    sendAll(client, ["XADD s DELREF MAXLEN 1 100 f v"]);
    flushData(node, new Map());
    expect([client.takeOutput(), await run(other, "EXISTS s")]).toEqual(["$5\r\n100-0\r\n", 0]);
  });

  test("is answered before a reset restarts the node", async () => {
    const { node, client } = bench();
    sendAll(client, ["XTRIM s MAXLEN 1 DELREF"]);
    const finished = finishRequests(node, "reset");
    expect(client.takeOutput()).toBe(":89\r\n");
    await finished;
  });

  test("runs at once, with the requests that wait for it, when an embedded node is reset", async () => {
    const { node, client, other } = bench();
    sendAll(client, ["XTRIM s MAXLEN 50 DELREF", "XTRIM s MAXLEN 20 DELREF"]);
    sendAll(other, ["XADD s 100 f v"]);
    releaseRequests(node);
    expect(repliesOf(client.takeOutput() + other.takeOutput())).toEqual([40, 31, "100-0"]);
    expect(await run(client, "XTRIM s MAXLEN 1 DELREF")).toBe(19);
  });

  test("does not run after CLIENT KILL, and frees its plan", async () => {
    const { node, client, other } = bench();
    const usedBytes = (): number => {
      while (node.keys.reclaim.release(100_000)) continue;
      return node.memory.usedBytes;
    };
    const [id, before] = [await run(client, "CLIENT ID"), usedBytes()];
    client.submit("XTRIM", "s", "MAXLEN", 1, "DELREF");
    for (let i = 0; i < 10; i++) await nextIteration();
    other.must("CLIENT", "KILL", "ID", String(id));
    expect(await run(other, "XACK s g 1")).toBe(1);
    expect(await run(other, "XLEN s")).toBe(90);
    expect(usedBytes()).toBeLessThanOrEqual(before);
  });
});

test("a first CLAIM indexes in steps while the group changes, and later ones need no steps", async () => {
  const { client, other } = bench();
  other.must("XDEL", "s", 2, 3);
  client.submit("XREADGROUP", "GROUP", "g", "bob", "COUNT", 4, "CLAIM", 0, "STREAMS", "s", ">");
  const { output, iterations } = await untilOutput(client, (iteration) => {
    if (iteration === 10)
      sendAll(other, [
        "XACK s g 1",
        "XCLAIM s g cy 0 4 TIME 2",
        "XCLAIM s g cy 0 80 TIME 1",
        "XCLAIM s g cy 0 5",
      ]);
  });
  expect(iterations).toBeGreaterThan(20);
  expect(output.match(/\d+-0/g)).toEqual(["80-0", "4-0", "6-0", "7-0"]);
  expect(
    client.must("XREADGROUP", "GROUP", "g", "bob", "COUNT", 1, "CLAIM", 0, "STREAMS", "s", ">"),
  ).toContain("8-0");
});
