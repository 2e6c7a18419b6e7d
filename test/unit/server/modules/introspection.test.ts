// Tests how a node describes its built-in modules: MODULE LIST, HELLO, INFO, COMMAND and the configuration's warnings.
import { expect, test } from "bun:test";
import { ignoredModuleReason } from "../../../../src/config/peer-directives.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { lineClient } from "../../../support/line-client.ts";
import { bareNode } from "../../../support/node.ts";

const scope = fileScope();
const node = bareNode(scope);
const client = lineClient(node);
const VERSIONS = { ReJSON: 80800, bf: 80800, search: 80002, timeseries: 81000, vectorset: 1 };
const MODULES = Object.entries(VERSIONS).map(([name, version]) => [
  "name",
  name,
  "ver",
  version,
  "path",
  "",
  "args",
  [],
]);

test("MODULE LIST and INFO name the modules", () => {
  expect(client.must("MODULE LIST")).toEqual(MODULES);
  expect(client.must("INFO modules")).toBe(
    "# Modules\r\n" +
      "module:name=ReJSON,ver=80800,api=1,filters=0,usedby=[],using=[],options=[]\r\n" +
      "module:name=bf,ver=80800,api=1,filters=0,usedby=[],using=[],options=[]\r\n" +
      "module:name=search,ver=80002,api=1,filters=0,usedby=[],using=[],options=[]\r\n" +
      "module:name=timeseries,ver=81000,api=1,filters=0,usedby=[],using=[],options=[]\r\n" +
      "module:name=vectorset,ver=1,api=1,filters=0,usedby=[],using=[],options=[]\r\n",
  );
});

test("HELLO names the modules", () => {
  expect((client.must("HELLO") as unknown[]).at(-1)).toEqual(MODULES);
});

test.each([
  ["ReJSON", "json", "json.get", 25],
  ["bf", "bloom", "bf.exists", 11],
  ["bf", "cuckoo", "cf.exists", 14],
  ["bf", "cms", "cms.query", 6],
  ["bf", "topk", "topk.list", 7],
  ["bf", "tdigest", "tdigest.cdf", 14],
])("the commands of %s in @%s are found by module and by category", (module, category, example, count) => {
  const ofModule = client.must(`COMMAND LIST FILTERBY MODULE ${module}`) as string[];
  const names = ofModule.filter((name) => name.split(".")[0] === example.split(".")[0]);
  expect(names).toHaveLength(count);
  expect(client.must(`COMMAND LIST FILTERBY ACLCAT ${category}`)).toEqual(names);
  expect(client.must(`ACL CAT ${category}`)).toEqual(names);
  expect(String(client.must(`COMMAND DOCS ${example}`))).toMatch(
    new RegExp(`group,module,.*module,${module},`),
  );
});

test.each([
  ["JSON.MGET a b $", [1, 1, 1], ["a", "b"]],
  ["JSON.DEBUG MEMORY a", [0, 0, 0], ["a"]],
])("COMMAND INFO shows Redis's keys for %s, and GETKEYS finds all of them", (request, range, keys) => {
  const [info] = client.must(`COMMAND INFO ${request.split(" ")[0]}`) as unknown[][];
  const tips = info![7];
  expect([info!.slice(3, 6), tips]).toEqual([range, []]);
  expect(client.must(`COMMAND GETKEYS ${request}`)).toEqual(keys);
  expect(String(client.must(`COMMAND DOCS ${request.split(" ")[0]}`))).not.toContain("key_spec_index,-1");
});

test("the statistics count an error without a code under its first word, as Redis does", () => {
  client.must("CONFIG RESETSTAT; SET text v; BF.ADD filter a");
  expect(client.ask("JSON.SET text $ 1")).toBe("-Existing key has wrong Redis type");
  const text = client.must("INFO commandstats errorstats");
  expect(text).toMatch(/^cmdstat_json\.set:calls=1,.*failed_calls=1/m);
  expect(text).toContain("cmdstat_bf.add:calls=1,");
  expect(text).toContain("errorstat_Existing:count=1");
});

test.each([
  ["loadmodule /usr/lib/redis/modules/rejson.so", "JSON is built in"],
  ["loadmodule redisearch.so", "search is built in"],
  ["loadmodule redisbloom.so", "Bloom filters, cuckoo filters and sketches are built in"],
  ["loadmodule redistimeseries.so", "time series are built in"],
  ["search-workers 4", "the settings of modules are not supported"],
])("the line %j is ignored with its reason", (line, reason) => {
  expect(ignoredModuleReason(line.split(" "))).toStartWith(reason);
});
