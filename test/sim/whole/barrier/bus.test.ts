// A message that a transaction or a script publishes reaches other nodes only after the AOF has its writes.
import { expect } from "bun:test";
import { scenario } from "../steps.ts";
import { CommitPoint } from "./commit-point.ts";
import { startTestbed, TAG } from "./testbed.ts";

const KEY = `${TAG}key`;
const PUBLISHERS = {
  transaction: [["MULTI"], ["PUBLISH", "channel", "written"], ["SET", KEY, "1"], ["EXEC"]],
  script: [["EVAL", "redis.call('SET', KEYS[1], 1) redis.call('PUBLISH', 'channel', 'written')", "1", KEY]],
};

for (const [name, requests] of Object.entries(PUBLISHERS))
  scenario(`another node's subscriber gets the message of a ${name} after the fsync`, async (sim) => {
    const { master, peer } = await startTestbed(sim, "a cluster");
    const subscriber = peer!.connect();
    await subscriber.must("SUBSCRIBE", "channel");
    master.volume.fsyncMs = 400;
    const point = new CommitPoint([master]);
    const replies = master.connect().mustAll(requests);
    await sim.until("the write is in the AOF", () => point.isWritten);
    const later = master.connect().must("PUBLISH", "channel", "later");

    await sim.until("a message has arrived", () => subscriber.pushes.length > 0);
    expect(point.isSynced).toBe(true);
    await Promise.all([replies, later]);
    await sim.until("both messages have arrived", () => subscriber.pushes.length === 2);
    expect(subscriber.pushes.map((push) => (push as unknown[]).at(-1))).toEqual(["written", "later"]);
  });
