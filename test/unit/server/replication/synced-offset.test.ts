// Tests SyncedOffset, the replication offset up to which a replica's AOF has been synced to disk. The replica
// reports this offset to its master for WAITAOF.
import { expect, test } from "bun:test";
import { SyncedOffset } from "../../../../src/server/replication/synced-offset.ts";

test("under continuous writes, a replica's synced offset is its offset at the start of the last completed fsync", () => {
  const backlog = { end: 1000 };
  const aof = { state: "off" as "off" | "waiting" | "on", loggedTo: 0, syncedTo: -1 };
  const synced = new SyncedOffset({ backlog, aof });
  const applied = (offset: number, loggedTo: number): void => {
    backlog.end = offset;
    aof.loggedTo = loggedTo;
  };
  expect(synced.value).toBeUndefined();
  aof.state = "waiting";
  expect(synced.value).toBe(0);
  aof.state = "on";
  aof.syncedTo = 0;
  expect(synced.value).toBe(1000);
  applied(1100, 50);
  synced.markSyncStart();
  applied(1200, 90);
  expect(synced.value).toBe(1000);
  aof.syncedTo = 50;
  expect(synced.value).toBe(1100);
  backlog.end = 1300; // A PING advances the offset but is not written to the AOF.
  aof.syncedTo = 90;
  expect(synced.value).toBe(1300);
  applied(7, 95);
  synced.reset();
  expect(synced.value).toBe(0);
});
