// Reading live keys with SCAN and DUMP while the source changes. The sink's `ready` creates each race.
import { beforeAll, beforeEach, expect, test } from "bun:test";
import { byteText } from "../../../src/base/byte-text.ts";
import { surveyDeployment } from "../../../src/copy/deployment.ts";
import type { KeySink } from "../../../src/copy/model.ts";
import { SelectingSink, Selection } from "../../../src/copy/selection.ts";
import { NO_VALUES } from "../../../src/copy/sinks.ts";
import { KeyReader } from "../../../src/copy/source/key-reader.ts";
import { KeyListing } from "../../../src/copy/source/live/key-listing.ts";
import { withLiveMasters } from "../../../src/copy/source/live/masters.ts";
import { scanSource } from "../../../src/copy/source/scan.ts";
import { ValueDecoder } from "../../../src/copy/source/values.ts";
import { TargetWriter } from "../../../src/copy/target/writer.ts";
import { fileScope } from "../../support/cleanup.ts";
import { differences } from "../../support/copy/compare.ts";
import { startDeployment, type TestDeployment } from "../../support/copy/deployments.ts";
import { asUser, MANAGED_RULES, READ_ONLY_RULES } from "../../support/copy/imports.ts";
import { FakeTarget } from "../../support/migration/fake-target.ts";

const scope = fileScope();
const decoder = new ValueDecoder();
let source: TestDeployment;
let target: TestDeployment;

beforeAll(async () => {
  const start = (): Promise<TestDeployment> => startDeployment(scope, { product: "redis-7.0" });
  [source, target] = await Promise.all([start(), start()]);
});
beforeEach(() => Promise.all([source.empty(), target.empty()]));

const numbered = (count: number): string[] => Array.from({ length: count }, (_, i) => `element ${i}`);

/** Copies the source to the target. Runs `race` at the first `ready`. */
async function copy(rules: string, race: () => Promise<unknown> = async () => {}): Promise<void> {
  const writer = await TargetWriter.open(await surveyDeployment(target.target));
  const sink = new SelectingSink(new Selection(), writer);
  let raced: Promise<unknown> | undefined;
  sink.ready = async () => void (await (raced ??= race()));
  const deployment = await surveyDeployment((await asUser(source, rules)).source);
  try {
    await scanSource(deployment, decoder, undefined, { largeValueBytes: 10_000 }).read(sink);
    await writer.flushed();
  } finally {
    writer.close();
  }
}

test.each([MANAGED_RULES, `${READ_ONLY_RULES} -memory`])(
  "large values need no DUMP with %s",
  async (rules) => {
    await source.client.mustAll([
      ["SETRANGE", "string", 1_300_000, "end"],
      ["RPUSH", "list", ...numbered(3000)],
      ["SADD", "set", ...numbered(3000)],
      ["HSET", "hash", ...numbered(6000)],
      ["ZADD", "zset", "-inf", "lowest", ...numbered(3000).flatMap((member, i) => [i / 7, member])],
      ["PEXPIRE", "hash", 10_000_000],
    ]);
    await copy(`${rules} -dump`);
    expect(await differences(source, target)).toEqual([]);
  },
);

test.each([
  [READ_ONLY_RULES, "LPUSH list new"],
  [MANAGED_RULES, "LSET list 1 new"],
  [MANAGED_RULES, "DEL list"],
  [MANAGED_RULES, "SET list string"],
  [READ_ONLY_RULES, "PEXPIRE list 10000000"],
])("a list is not torn for a user with %s if %s runs between its pieces", async (rules, request) => {
  await source.client.must("RPUSH", "list", ...numbered(3000));
  await copy(rules, () => source.client.must(...request.split(" ")));
  expect(await differences(source, target)).toEqual([]);
});

test("a key that changes or vanishes after SCAN has its new value and expiry", async () => {
  await source.client.must("MSET", "changes", 1, "vanishes", 2);
  await copy(READ_ONLY_RULES, () =>
    source.client.mustAll([
      ["SET", "changes", 3, "EX", 10_000],
      ["DEL", "vanishes"],
    ]),
  );
  expect(await differences(source, target)).toEqual([]);
});

test("PTTL replaces PEXPIRETIME", async () => {
  await source.client.must("SET", "key", 1, "EX", 10_000);
  await copy(`${READ_ONLY_RULES} -pexpiretime`);
  expect(await target.client.must("TTL", "key")).toBeWithin(9000, 11_000);
});

test("a key that SCAN repeats is listed once", async () => {
  const bulk = (text: string): string => `$${text.length}\r\n${text}\r\n`;
  const replies: Readonly<Record<string, string>> = {
    "INFO keyspace": bulk("# Keyspace\r\ndb0:keys=3"),
    "SCAN 0": `*2\r\n${bulk("1")}*2\r\n${bulk("a")}${bulk("b")}`,
    "SCAN 1": `*2\r\n${bulk("0")}*2\r\n${bulk("b")}${bulk("c")}`,
  };
  const { port } = await FakeTarget.start(scope, (request) => replies[request] ?? bulk("cluster_enabled:0"));
  const listed: string[] = [];
  await withLiveMasters(await surveyDeployment({ host: "127.0.0.1", port }), async (masters) => {
    for await (const [page] of new KeyListing(masters).rounds())
      listed.push(...page!.keys.map((key) => byteText(key)));
  });
  expect(listed).toEqual(["a", "b", "c"]);
});

test("a migration fails a scan, and the key reader follows ASK and MOVED", async () => {
  const cluster = await startDeployment(scope, { product: "redis-7.0", masters: 2 });
  const [from, to] = await Promise.all(cluster.masters.map((master) => master.connect()));
  const [fromId, toId] = (await cluster.onMasters("CLUSTER", "MYID")).map(String);
  await from!.ok("MSET", "{b}moved", 1, "{b}stays", 2);
  const slot = Number(await from!.must("CLUSTER", "KEYSLOT", "b"));
  const deployment = await surveyDeployment(cluster.target);
  const migrate = (key: string) => from!.ok("MIGRATE", "127.0.0.1", cluster.masters[1]!.port, key, 0, 60_000);
  const begin = async (): Promise<void> => {
    await to!.ok("CLUSTER", "SETSLOT", slot, "IMPORTING", fromId!);
    await from!.ok("CLUSTER", "SETSLOT", slot, "MIGRATING", toId!);
    await migrate("{b}moved");
  };
  let begun: Promise<void> | undefined;
  const racing: KeySink = { ...NO_VALUES, wants: () => true, ready: () => (begun ??= begin()) };
  await expect(scanSource(deployment, decoder).read(racing)).rejects.toThrow(`is migrating slot ${slot}`);

  const reader = new KeyReader(deployment, decoder);
  scope.defer(() => reader.close());
  const read = async (): Promise<string[]> => {
    const values: string[] = [];
    const sink: KeySink = {
      ...NO_VALUES,
      wants: () => true,
      string: (_, value) => void values.push(Buffer.from(value).toString()),
    };
    const missing = await reader.read(
      0,
      ["{b}moved", "{b}stays", "{b}absent"].map((key) => Buffer.from(key)),
      sink,
    );
    return [...values.toSorted(), ...missing.map(String)];
  };
  expect(await read()).toEqual(["1", "2", "{b}absent"]);
  await migrate("{b}stays");
  for (const node of [to!, from!]) await node.ok("CLUSTER", "SETSLOT", slot, "NODE", toId!);
  expect(await read()).toEqual(["1", "2", "{b}absent"]);
  await expect(scanSource(deployment, decoder).read(NO_VALUES)).rejects.toThrow("has gained or lost slots");
});
