// Compares idempotent producers with Redis 8.8. Each stream's last ID is in the future, so both servers generate the
// same IDs and no message expires.
import { beforeAll, describe, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { type Random, seeded } from "../../support/random.ts";
import { repetitions } from "../../support/repetitions.ts";
import type { Argument } from "../../support/resp.ts";
import { startRedis, startSlotmesh } from "../../support/servers.ts";

const FUTURE_MS = 4e12;
const RESET = [
  ["FLUSHALL"],
  ["SET", "text", "x"],
  ...["s", "t"].map((key) => ["XADD", key, FUTURE_MS, "f", "v"]),
];

function randomRequest(random: Random): Argument[] {
  const key = random.pick(["s", "s", "s", "t", "t", "text"]);
  const name = (): string => (random.chance(0.03) ? "" : random.pick(["a", "b", "7", "-1", "\0"]));
  const id = (): string =>
    random.chance(0.05) ? random.pick(["x", "-", "0"]) : `${FUTURE_MS}-${random.below(40)}`;
  const producer = (): string[] => (random.chance(0.5) ? ["IDMP", name(), name()] : ["idmpauto", name()]);
  const fields = (): string[] =>
    Array.from({ length: random.pick([2, 2, 2, 4, 4, 3]) }, () => random.pick(["a", "b"]));
  const option = (): Argument[] =>
    random.pick([
      [],
      [],
      [],
      ["NOMKSTREAM"],
      ["MAXLEN", 9],
      ["MAXLEN", 9, "DELREF"],
      ["LIMIT", 1],
      producer(),
    ]);
  const setting = (): Argument[] =>
    random.pick([
      ["IDMP-DURATION", random.pick([0, 100, 86400, 86401, "x"])],
      ["idmp-maxsize", random.pick([0, 1, 3, 3, 10000, 10001, 2 ** 32 + 1])],
      ["IDMP-MAXSIZE"],
      [],
    ]);
  const add = (): Argument[] => [
    ...random.shuffle([producer(), option()]).flat(),
    random.chance(0.97) ? "*" : id(),
  ];
  return random.weighted<Argument[]>([
    [20, () => ["XADD", key, ...add(), ...fields()]],
    [2, () => ["XCFGSET", random.pick([key, key, "missing"]), ...setting(), ...setting()]],
    [4, () => ["XIDMPRECORD", random.pick([key, key, "missing"]), name(), name(), id()]],
    [6, () => ["XINFO", "STREAM", key]],
    [1, () => ["XDEL", key, id()]],
    [0.5, () => ["COPY", "s", "t", "REPLACE"]],
    [0.3, () => ["DEBUG", "RELOAD"]],
  ]);
}

describe("idempotent producers", () => {
  const scope = fileScope();
  let theirs: Client, ours: Client;
  beforeAll(async () => {
    theirs = await (await startRedis(scope)).connect();
    ours = await (await startSlotmesh(scope, { "cluster-enabled": "no" })).connect();
  });

  async function compare(requests: readonly (readonly Argument[])[]): Promise<void> {
    const [expected, found] = await Promise.all([theirs.pipeline(requests), ours.pipeline(requests)]);
    for (const [i, request] of requests.entries())
      expect(found[i]!.raw.toString("latin1"), request.join(" ")).toBe(expected[i]!.raw.toString("latin1"));
  }

  async function transfer(from: Client, to: Client, key: string): Promise<void> {
    const { value } = await from.reply("DUMP", key);
    await to.ok("RESTORE", key, 0, (value as { bytes: Buffer }).bytes, "REPLACE");
  }

  test("random requests, with streams that move between the servers", () =>
    seeded(async (random) => {
      for (let round = 0; round < repetitions(30, 1000); round++) {
        await compare([...RESET, ...Array.from({ length: 100 }, () => randomRequest(random))]);
        await transfer(ours, theirs, "s");
        await transfer(theirs, ours, "t");
        await compare(Array.from({ length: 50 }, () => randomRequest(random)));
      }
    }));

  test("IDMPAUTO recognizes the other server's messages, for each class of lengths of the hash", () =>
    seeded(async (random) => {
      const lengths = [...Array.from({ length: 260 }, (_, i) => i), 1016, 1017, 5000];
      const text = (length: number): Buffer => Buffer.from(Array.from({ length }, () => random.below(256)));
      const adds = lengths.map((length) => {
        const split = random.between(0, length);
        return ["XADD", "s", "IDMPAUTO", "p", "*", text(split), text(length - split), "length", length];
      });
      await compare([...RESET, ["XCFGSET", "s", "IDMP-MAXSIZE", 1000], ...adds]);
      await transfer(theirs, ours, "s");
      await compare([...adds, ["XINFO", "STREAM", "s"]]);
    }));

  test("a new stream takes the configured settings, and keeps them", async () => {
    const configure = (seconds: number, size: number): Argument[] =>
      `CONFIG SET stream-idmp-duration ${seconds} stream-idmp-maxsize ${size}`.split(" ");
    const adds = [1, 2, 3, 1, 3].map((iid) => ["XADD", "s", "IDMP", "p", iid, "*", "f", "v"]);
    await compare([
      configure(7, 2),
      ...RESET,
      ...adds,
      configure(100, 100),
      ...adds,
      ["XINFO", "STREAM", "s"],
    ]);
  });

  test.each(["XADD s IDMP p i * f v", "XCFGSET s IDMP-MAXSIZE 5", `XIDMPRECORD s q i ${FUTURE_MS}`])(
    "WATCH and %s",
    (line) =>
      compare([
        ...RESET,
        ...["XADD s IDMP p i * f v", "WATCH s", line, "MULTI", "EXEC"].map((each) => each.split(" ")),
      ]),
  );
});
