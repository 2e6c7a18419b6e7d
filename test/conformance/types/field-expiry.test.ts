// Compares field expiry with Redis, and Valkey's additional options with Valkey 9.1.
import { describe, expect, test } from "bun:test";
import type { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { hasPeer, PEERS } from "../../support/peers.ts";
import { plain } from "../../support/resp.ts";
import { examples } from "../harness/conformance.ts";
import { useServerPair } from "../harness/server-pair.ts";

const requests = (text: string): string[][] => text.split(";").map((line) => line.trim().split(" "));

examples({
  "the latest time, rounding and DUMP": requests(`HSET h a 1 b 2 c 3; HPEXPIREAT h 70368744177663 FIELDS 1 a;
    HEXPIREAT h 70368744178 FIELDS 1 b; HPEXPIREAT h 9000000000001 FIELDS 1 c; HEXPIRETIME h FIELDS 4 a b c d;
    HPEXPIRETIME h FIELDS 3 a b c; DUMP h; HSETEX l PXAT 9000000000000 FIELDS 1 f ${"v".repeat(65)}; DUMP l`),
  "DUMP after the last expiry is removed": requests("HSETEX h EX 900 FIELDS 1 a 1; HSET h a 2; DUMP h"),
  "options after the pairs of HSETEX count towards the listpack limits": [
    ["CONFIG", "SET", "hash-max-listpack-value", 3],
    ["HSETEX", "h", "FIELDS", 1, "f", "v", "KEEPTTL"],
    ["CONFIG", "SET", "hash-max-listpack-value", 64],
  ],
  "a very long unknown argument": [["HSETEX", "h", "FIELDS", 1, "f", "v", "x".repeat(70_000)]],
  "FIELDS as a field name": requests(`HSETEX h FIELDS 2 FIELDS EX NX 1 EXAT 9000000000;
    HEXPIREAT h 9000000001 FIELDS 2 NX FIELDS GT; HGETEX h FIELDS 1 FIELDS PERSIST; HGETALL h`),
});

examples(
  {
    "HSETEX NX and XX": requests(`HSETEX h XX FIELDS 1 a 1; HSETEX h NX FXX FIELDS 1 a 1; EXISTS h;
    HSETEX h NX FIELDS 1 a 1; HSETEX h NX FIELDS 1 b 1; HSETEX h XX FNX FIELDS 1 b 2;
    HSETEX h XX FNX FIELDS 1 b 3; HSETEX h NX XX FIELDS 1 c 1`),
    "HEXPIRE XX with GT or LT": requests(`HSET h a 1 b 2; HEXPIRE h 5000 FIELDS 1 a;
    HEXPIRE h 4000 XX LT FIELDS 2 a b; HEXPIRE h 3000 XX GT FIELDS 2 a b; DEL h`),
  },
  "valkey",
);

describe.each([...PEERS])("payloads of %s", (peer) => {
  describe.skipIf(!hasPeer(peer))("RESTORE", () => {
    const pair = useServerPair("alone", peer);
    test.each([3, 600])("keeps the times of %d fields", async (count) => {
      const [theirs, ours] = [await pair.servers.theirs.connect(), await pair.servers.ours.connect()];
      const names = Array.from({ length: count }, (_, i) => `f${i}`);
      await theirs.mustAll(
        names.map((name, i) => [
          "HSETEX",
          count,
          ...(i % 3 === 0 ? [] : ["PXAT", 9e12 - i * 7e9]),
          "FIELDS",
          1,
          name,
          i,
        ]),
      );
      const { value } = await theirs.reply("DUMP", count);
      await ours.ok("RESTORE", count, 0, value.kind === "bulk" ? value.bytes : "");
      for (const command of ["HPEXPIRETIME", "HGETEX"]) {
        const request = [command, count, "FIELDS", count, ...names];
        expect(await ours.ask(...request)).toEqual(await theirs.ask(...request));
      }
    });
  });
});

describe("fields that have expired but are not deleted yet", () => {
  const pair = useServerPair("alone");
  /** x and y have expired. h also has live fields, and o has only x. */
  const SETUP = requests(`DEBUG SET-ACTIVE-EXPIRE 0; CONFIG SET notify-keyspace-events EAn; FLUSHALL;
    HSET h a 1; HSETEX h EXAT 9000000000 FIELDS 1 b 2; HSETEX h PX 1 FIELDS 2 x 3 y 4;
    HSETEX e PX 1 FIELDS 2 x 3 y 4; HSETEX o PX 1 FIELDS 1 x 3; CONFIG RESETSTAT`);

  async function observe(client: Client, subscriber: Client, request: readonly string[]): Promise<unknown> {
    await client.mustAll(SETUP);
    await eventually(async () => String(await client.ask("HKEYS", "o")) === "", "the fields expire");
    await subscriber.must("PSUBSCRIBE", "__keyevent*");
    const replies = await client.pipeline([request, ["DEBUG", "DIGEST"]]);
    const events: string[] = [];
    for (
      let next = await subscriber.reply("PING");
      !next.raw.includes("pong");
      next = await subscriber.read()
    )
      events.push(String(plain(next.value)));
    const counts = (await client.text("INFO")).match(/expired_subkeys:\d+|subexpiry=\d+/g);
    for (const connection of [client, subscriber]) connection.close();
    return { replies: replies.map(({ value }) => plain(value)), events, counts };
  }

  const CASES = requests(`HGET h x; HGET o x; HMGET e x y; HMGET h x y a; HEXISTS h x; HSTRLEN h x; HLEN h;
    HGETALL h; HVALS e; HSCAN h 0 NOVALUES; HRANDFIELD h 9; HRANDFIELD e; HSET h x 1; HDEL h x; HSETNX o x 1;
    HINCRBY h x 1; HINCRBYFLOAT h x 1.5; HINCRBYFLOAT h b 1.5; HTTL h FIELDS 2 a x; HPERSIST h FIELDS 3 a b x;
    HEXPIRE h 100 FIELDS 2 a x; HEXPIRE h 0 FIELDS 2 a x; HGETDEL h FIELDS 2 a x; HGETDEL o FIELDS 1 x;
    HGETEX h EX 100 FIELDS 2 a x; HGETEX h PERSIST FIELDS 2 b x; HSETEX h FNX EX 100 FIELDS 1 x 9;
    HSETEX h KEEPTTL FIELDS 1 x 9; HSETEX n PXAT 1 FIELDS 1 a 1; DEBUG RELOAD`);

  test.each(CASES.map((request) => [request.join(" "), request] as const))("%s", async (_, request) => {
    const [theirs, ours] = await Promise.all(
      [pair.servers.theirs, pair.servers.ours].map(async (server) =>
        observe(await server.connect(), await server.connect(), request),
      ),
    );
    expect(ours).toEqual(theirs);
  });
});
