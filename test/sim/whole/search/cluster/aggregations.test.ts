// The pages and the cursors of FT.AGGREGATE in a cluster.
import { expect } from "bun:test";
import type { Plain } from "../../../../support/resp.ts";
import type { Server } from "../../server.ts";
import { scenario } from "../../steps.ts";
import { attempt, KEYS, mastersOf, run, startWithIndex } from "./steps.ts";

const OPEN = "FT.AGGREGATE i * SORTBY 1 @n WITHCURSOR COUNT 1";

const open = async (server: Server, line = OPEN): Promise<number> =>
  ((await run(server, line)) as number[])[1]!;

const read = (server: Server, id: number): Promise<Plain> => attempt(server, `FT.CURSOR READ i ${id}`);

const chunk = (n: number, id: number): Plain => [[1, ["n", String(n)]], id];

scenario("pages without SORTBY have each row once, whichever node is asked", async (sim) => {
  const masters = mastersOf(await startWithIndex(sim));
  const keys: string[] = [];
  for (let offset = 0; offset < KEYS.length; offset += 2) {
    const reply = await run(masters[offset % 3]!, `FT.AGGREGATE i * LOAD 1 __key LIMIT ${offset} 2`);
    keys.push(...(reply as string[][]).slice(1).map(([, key]) => key!));
  }
  expect(keys.toSorted()).toEqual(KEYS.toSorted());
});

scenario("any node reads and closes a cursor, but only for its user", async (sim) => {
  const cluster = await startWithIndex(sim);
  const [first, second, third] = mastersOf(cluster);
  for (const server of cluster.servers) await run(server, "ACL SETUSER app on >pw +@all ~*");
  const id = await open(first);
  const app = second.connect();
  await app.must("AUTH", "app", "pw");
  expect(await app.call("FT.CURSOR", "READ", "i", id)).toBe(`-Cursor not found, id: ${id}`);
  expect([await read(second, id), await read(first, id)]).toEqual([chunk(1, id), chunk(2, id)]);
  expect(await run(third, `FT.CURSOR DEL i ${id}`)).toBe("OK");
  expect(await read(second, id)).toStartWith("-Cursor not found");

  const dropped = await open(first);
  await run(third, "FT.DROPINDEX i");
  expect(await read(second, dropped)).toStartWith("-Cursor not found");
});

scenario("a cursor on an unreachable node gives an error that clients do not retry", async (sim) => {
  const [first, second] = mastersOf(await startWithIndex(sim));
  const id = await open(first);
  first.kill();
  expect(await read(second, id)).toStartWith("-ERR the cursor is lost");
});

scenario("a cursor closes after MAXIDLE without a read, and at the latest after 300 s", async (sim) => {
  const [server] = mastersOf(await startWithIndex(sim, { masters: 1 }));
  const [short, long] = [
    await open(server, `${OPEN} MAXIDLE 3000`),
    await open(server, `${OPEN} MAXIDLE 999999`),
  ];
  for (const n of [1, 2]) {
    await sim.sleep(2500);
    expect(await read(server, short)).toEqual(chunk(n, short));
  }
  await sim.sleep(4500);
  expect(await read(server, short)).toStartWith("-Cursor not found");
  await sim.sleep(285_000);
  expect(await read(server, long)).toEqual(chunk(1, long));
  await sim.sleep(302_000);
  expect(await read(server, long)).toStartWith("-Cursor not found");
});
