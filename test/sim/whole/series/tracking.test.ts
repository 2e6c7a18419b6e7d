// A read of a rule's destination with LATEST depends on the source, and TS.INFO on the keys at both ends of a rule.
import "../../../support/debug-engine.ts";
import { expect } from "bun:test";
import { connect, scenario, startStandalone } from "../steps.ts";
import { createRule } from "./steps.ts";

interface Case {
  readonly before?: readonly string[];
  /** Its second word is the key. */
  readonly read?: string;
  readonly change: string;
}

const CASES: readonly Case[] = [
  { change: "TS.ADD raw 3 1" },
  { change: "TS.ADD raw 1 1", read: "TS.RANGE sums - + LATEST" },
  { change: "TS.INCRBY raw 1 TIMESTAMP 2" },
  { change: "TS.MADD raw 3 1" },
  { change: "TS.DEL raw 2 2" },
  { change: "DEL raw" },
  { change: "SET raw text" },
  { change: "MOVE raw 1" },
  { change: "PEXPIRE raw 10" },
  { change: "RENAME other raw", before: ["TS.CREATE other"] },
  {
    change: "EVAL redis.call('RESTORE','raw',0,redis.call('GET','saved')) 0",
    before: ["EVAL redis.call('SET','saved',redis.call('DUMP','raw')) 0", "DEL raw"],
  },
  { change: "RENAME raw other", read: "TS.INFO sums" },
  { change: "DEL sums", read: "TS.INFO raw" },
];

const wordsOf = (line: string): [string, ...string[]] => line.split(" ") as [string, ...string[]];

for (const { before = [], read = "TS.GET sums LATEST", change } of CASES)
  scenario(`${change} invalidates ${read}, and aborts a transaction that watches its key`, async (sim) => {
    const server = await startStandalone(sim, 1);
    await createRule(server, "raw", "sums");
    await server.must("TS.MADD", "raw", 0, 5, "raw", 2, 5);
    for (const line of before) await server.must(...wordsOf(line));
    const key = read.split(" ")[1]!;
    const [reader, subscriber, watcher] = [
      await connect(server),
      await connect(server),
      await connect(server),
    ];
    for (const client of [reader, subscriber]) await client.must("HELLO", 3);
    await reader.must("CLIENT", "TRACKING", "ON");
    await subscriber.must("CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", key);
    await watcher.must("WATCH", key);
    const cached = await reader.must(...wordsOf(read));

    await server.must(...wordsOf(change));
    await sim.sleep(1000);
    for (const client of [reader, subscriber]) expect(client.pushes).toEqual([["invalidate", [key]]]);
    await watcher.must("MULTI");
    expect(await watcher.call("EXEC")).toBeNull();
    expect(await reader.must(...wordsOf(read))).not.toEqual(cached);
  });
