// Replays the cluster commands that Redis 8.8 and Valkey 9.1 masters propagate.
import { expect, test } from "bun:test";
import { fileScope } from "../../../support/cleanup.ts";
import { bareNode, Peer } from "../../../support/node.ts";
import { encodeRequest } from "../../../support/resp.ts";
import { streamTo } from "../../../support/migration/slot-import.ts";

const scope = fileScope();
/** The slot of the key `a`. */
const SLOT = 15_495;
const task = (state: string): string => `CONF ASM-TASK job:source:target:import:${state}:${SLOT}-${SLOT}`;
const ESTABLISH = `ESTABLISH SOURCE source NAME job SLOTSRANGE ${SLOT} ${SLOT}`;

function replay(...requests: string[]): { keys: string[]; staleSlots: number[]; errors: string[] } {
  const node = bareNode(scope);
  const stream = streamTo(node);
  const errors: string[] = [];
  stream.database = 0;
  stream.onError = (text) => void errors.push(text);
  for (const request of ["SET a 1", ...requests])
    node.layers.migration.importStaging.apply(stream, encodeRequest(request.split(" ")));
  const keys = ["a", "b"].filter((key) => new Peer(node).ask("EXISTS", key) === ":1\r\n");
  return { keys, staleSlots: [...node.layers.migration.exportTracker.staleSlots], errors };
}

test.each([
  [task("connecting"), task("completed")],
  [task("connecting"), task("canceled")],
  [ESTABLISH, "FINISH STATE SUCCESS NAME job"],
  [ESTABLISH, "FINISH STATE FAILED NAME job"],
])("a promoted replica would delete the keys between %s and %s", (start, end) => {
  const records = [start, "ACK", end].map((record) => `CLUSTER SYNCSLOTS ${record}`);
  expect(replay(...records.slice(0, 2))).toEqual({ keys: ["a"], staleSlots: [SLOT], errors: [] });
  expect(replay(...records)).toEqual({ keys: ["a"], staleSlots: [], errors: [] });
});

test.each([`TRIMSLOTS RANGES 2 0 5 ${SLOT} 16000`, `CLUSTER FLUSHSLOT ${SLOT}`])(
  "%s deletes only its slots",
  (request) => {
    expect(replay("SET b 1", "CLUSTER SETSLOT 1 STABLE", request)).toMatchObject({ keys: ["b"], errors: [] });
  },
);

test.each([
  "TRIMSLOTS RANGES 2 0 16383",
  "TRIMSLOTS RANGES 1 0 16384",
  "TRIMSLOTS RANGES 1 16383 0",
  "CLUSTER SYNCSLOTS SOMETHING-NEW",
  `CLUSTER SYNCSLOTS ${ESTABLISH} 5`,
])("%s is a syntax error", (request) => {
  expect(replay(request)).toEqual({ keys: ["a"], staleSlots: [], errors: ["ERR syntax error"] });
});

test.each([
  "CLUSTER SYNCSLOTS SNAPSHOT-EOF",
  "CLUSTER SYNCSLOTS STREAM-EOF",
  "CLUSTER SYNCSLOTS FAIL reason",
  "CLUSTER SYNCSLOTS REQUEST-PAUSE",
  "CLUSTER SYNCSLOTS REQUEST-FAILOVER",
  `CLUSTER FAILOVER FORCE REPLICAID ${"a".repeat(40)}`,
])("%s is ignored", (request) => {
  expect(replay(request, "SET b 1")).toEqual({ keys: ["a", "b"], staleSlots: [], errors: [] });
});

test("a client cannot run TRIMSLOTS", () => {
  expect(new Peer(bareNode(scope)).ask("TRIMSLOTS", "RANGES", 1, 0, 1)).toContain("only from a Redis master");
});
