// Compares the notifications of expiring hash fields with Redis, on the keyspace and subkey channels.
import { test } from "bun:test";
import { splitWords } from "../../../src/base/words.ts";
import type { ClientGroup } from "../harness/client-group.ts";
import { expectSameDialogue } from "../harness/dialogue.ts";
import { useServerPair } from "../harness/server-pair.ts";

const pair = useServerPair("alone");

const write = (group: ClientGroup, text: string) =>
  group.send("writer", ...text.split(/;\s+/).map((line) => splitWords(line)!));

function expectSameEvents(classes: string, dialogue: (group: ClientGroup) => Promise<void>): Promise<void> {
  return expectSameDialogue(pair.servers, { listener: 2, writer: 2 }, async (group) => {
    await write(group, `FLUSHALL; DEBUG SET-ACTIVE-EXPIRE 0; CONFIG SET notify-keyspace-events ${classes}`);
    await group.send("listener", ["PSUBSCRIBE", "*"]);
    await dialogue(group);
  });
}

test.each(["KEAnSTIV", "Sh", "Th", "Ih", "Vh", "KgSTIV"])(
  "the classes %s name the changed fields",
  (classes) =>
    expectSameEvents(classes, (group) =>
      write(
        group,
        String.raw`HSET h a 1 b 2 a 3 "" 4 "c,|\xff" 5; HEXPIRE h 100 FIELDS 3 a none b; HEXPIRE h 100 NX FIELDS 2 a "";
      HINCRBYFLOAT h a 1.5; HPERSIST h FIELDS 2 b "c,|\xff"; HGETEX h EX 100 FIELDS 2 none b; HGETEX h PERSIST FIELDS 1 b;
      HGETEX h FIELDS 1 b; HGETEX h PXAT 1 FIELDS 1 b; HGETDEL h FIELDS 2 none ""; HSETEX h EX 100 FIELDS 2 x 1 y 2;
      HSETEX h PXAT 1 FIELDS 1 x 1; HSETEX h FNX FIELDS 1 y 1; HEXPIRE h 0 FIELDS 1 y; HDEL h a a none "c,|\xff";
      HSET "two\nlines" f 1; MULTI; HSET h a 1; HDEL h a; EXEC; EVAL "return redis.call('hset', 'h', 'f', 1)" 0`,
      ),
    ),
);

test.each([
  "HGET h a",
  "HMGET h a b",
  "HSETNX h a 1",
  "HINCRBY h a 1",
  "HINCRBYFLOAT h a 1",
  "HGETDEL h FIELDS 1 a",
  "HSETEX h FXX FIELDS 1 a 1",
  "HSETEX h FNX FIELDS 1 a 1",
  "HSETEX h FNX EX 100 FIELDS 2 a 1 b 2",
  "HSETEX h FNX PXAT 1 FIELDS 1 a 1",
])("%s finds an expired field, alone or beside another", (request) =>
  expectSameEvents("KAnS", async (group) => {
    for (const fields of ["a 1", "a 1 other 1"]) {
      await write(group, `DEL h; HSET h ${fields}; HPEXPIRE h 20 FIELDS 1 a`);
      await group.untilElapsed(20);
      await write(group, `${request}; HSET next f 1; HLEN h`);
    }
  }),
);
