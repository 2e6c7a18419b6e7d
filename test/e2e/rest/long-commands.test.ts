// Tests requests with very many arguments: their replies, and the memory that they take.
import { beforeAll, describe, expect, test } from "bun:test";
import { existsSync, readFileSync } from "node:fs";
import { type EmbeddedCluster, startCluster } from "../../../src/embed/index.ts";
import { fileScope } from "../../support/cleanup.ts";
import { slotmesh, TESTED_RUNTIME } from "../../support/install/runtimes.ts";
import { spawn } from "../../support/process.ts";
import { variants } from "../../support/repetitions.ts";
import { loopback, type RestClient, startRest } from "../../support/rest-client.ts";
import { type Server, startRedis } from "../../support/servers.ts";

const scope = fileScope();
/** More words than a request decodes at once. */
const COUNT = 70_000;
const VALUES = Array.from({ length: COUNT }, (_, n) => (n % 1000 === 0 ? `é\n"${n}` : String(n)));

let server: Server;
let cluster: EmbeddedCluster;
beforeAll(async () => {
  server = await startRedis(scope);
  cluster = await startCluster({ masters: 2, replicas: 0, config: { "cluster-node-timeout": 120_000 } });
  scope.defer(() => cluster.stop());
});

describe.each(["server", "cluster"])("in front of a %s", (kind) => {
  let rest: RestClient;
  const post = async (path: string, commands: readonly unknown[]): Promise<unknown> =>
    (await rest.post(path, commands)).body;
  beforeAll(async () => {
    rest = await startRest(scope, loopback(kind === "server" ? server.port : cluster.ports[0]!));
  });

  test("a long command receives every argument in order", async () => {
    expect(await rest.must("RPUSH", "list", ...VALUES)).toBe(COUNT);
    expect(await rest.must("LRANGE", "list", 0, -1)).toEqual(VALUES);
    const keys = VALUES.slice(0, 100).map((value) => `{a}${value}`);
    const script = "return {#KEYS, #ARGV, ARGV[#ARGV]}";
    expect(await rest.must("EVAL", script, 100, ...keys, ...VALUES)).toEqual([100, COUNT, VALUES.at(-1)]);
    expect(await rest.errorOf("RPUSH", "list", ...VALUES, null)).toContain("null args");
  });

  test("a long command with several keys has one reply", async () => {
    const keys = VALUES.map((value) => `{${value.slice(-1)}}${value}`);
    const pairs = keys.flatMap((key, n) => [key, VALUES[n]]);
    expect(await post("/", ["MSET", ...pairs, "odd"])).toEqual({
      error: expect.stringContaining("number of arguments"),
    });
    expect(await post("/", ["MSET", ...pairs])).toEqual({ result: "OK" });
    expect(await rest.must("MGET", ...keys, "odd")).toEqual([...VALUES, null]);
    expect(await rest.must("EXISTS", ...keys.map(() => keys[0]))).toBe(COUNT);
    expect(await rest.must("DEL", ...keys)).toBe(COUNT);
  });

  test.each(["/pipeline", "/multi-exec"])("%s keeps the order of long and short commands", async (path) => {
    const slices = [VALUES, ...Array.from({ length: 40 }, (_, n) => VALUES.slice(n, n * n + n + 1)), VALUES];
    let length = 0;
    const lengths = slices.map((slice) => ({ result: (length += slice.length) }));
    const commands = slices.map((slice) => ["RPUSH", path].concat(slice));
    expect(await post(path, [...commands, ["LRANGE", path, 0, -1]])).toEqual([
      ...lengths,
      { result: slices.flat() },
    ]);
  });

  test("a command that the API must read whole is limited", async () => {
    const response = await rest.fetch("/", `["SCRIPT","EXISTS"${",1".repeat(1_100_000)}]`);
    expect([response.status, await response.text()]).toEqual([
      413,
      expect.stringContaining("limit is 1048576"),
    ]);
  });
});

test("the server checks the slots of a long command, and can redirect it", async () => {
  const rest = await startRest(scope, loopback(cluster.ports[0]!));
  // The first keys are in one slot, so only the server sees the conflict.
  const keys = VALUES.map((value) => `{a}${value}`);
  expect(await rest.errorOf("SUNION", ...keys, "b")).toContain("CROSSSLOT");
  const source = cluster.ownerOf("moved");
  const target = cluster.nodes.find((node) => node !== source)!;
  const slot = Number(await source.command("CLUSTER", "KEYSLOT", "moved"));
  await target.command("CLUSTER", "SETSLOT", slot, "IMPORTING", source.id);
  await source.command("CLUSTER", "SETSLOT", slot, "MIGRATING", target.id);
  const push = ["RPUSH", "moved", ...VALUES];
  expect((await rest.post("/", push)).body).toEqual({ result: COUNT });
  expect((await rest.post("/multi-exec", [push])).body).toEqual([{ result: 2 * COUNT }]);
  for (const node of [target, source]) await node.command("CLUSTER", "SETSLOT", slot, "NODE", target.id);
});

const BODY_BYTES = 16_000_000;
const exists = (count: number): string => `["EXISTS"${",1".repeat(count)}]`;
const manyCommands = (): string => `[${Array.from({ length: 10_000 }, () => exists(795)).join()}]`;
const slots = (): string => `["EXISTS",${Array.from({ length: 60_000 }, (_, n) => n).join()}]`;
const SHAPES: [shape: string, path: string, body: () => string, port: () => number][] = [
  ["one command", "/", () => exists(BODY_BYTES / 2), () => server.port],
  ["keys in all slots", "/", slots, () => cluster.ports[0]!],
  ["a pipeline", "/pipeline", manyCommands, () => server.port],
  ["a transaction", "/multi-exec", manyCommands, () => server.port],
];

test.skipIf(!existsSync("/proc/self/status")).each(variants(SHAPES, 0))(
  "the memory for %s is bounded",
  async (_, path, body, port) => {
    const child = spawn(scope, [...slotmesh(TESTED_RUNTIME), "rest", String(port()), "--json"]);
    await child.waitForOutput("}\n");
    const { url, token } = JSON.parse(child.output) as { url: string; token: string };
    const peakBytes = (): number =>
      Number(/^VmHWM:\s+(\d+)/m.exec(readFileSync(`/proc/${child.pid}/status`, "utf8"))![1]) * 1024;
    const before = peakBytes();
    const response = await fetch(`${url}${path}?_token=${token}`, { method: "POST", body: body() });
    expect(await response.text()).toMatch(/^\[?\{"result":0\}/);
    // Most of the growth is garbage, whose amount depends on the collector.
    expect(peakBytes() - before).toBeLessThan(20 * BODY_BYTES);
    await child.stop();
  },
);
