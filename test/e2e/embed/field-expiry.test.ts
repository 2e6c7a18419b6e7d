// Tests hash field expiry as an application's test uses it: with Bun's client and the embedded clock.
import { expect, test } from "bun:test";
import { startServer } from "../../../src/embed/index.ts";

const HOUR_MS = 3_600_000;

test("Bun's client sets field expiries, and advancing the clock deletes the fields", async () => {
  await using server = await startServer();
  const client = new Bun.RedisClient(`redis://127.0.0.1:${server.port}`);
  try {
    expect(await client.hsetex("h", "EX", 600, "FIELDS", 4, "a", "1", "b", "2", "c", "3", "d", "4")).toBe(1);
    expect(await client.hexpire("h", 900, "GT", "FIELDS", 2, "a", "missing")).toEqual([1, -2]);
    expect(await client.hpexpire("h", 1, "NX", "FIELDS", 1, "a")).toEqual([0]);
    expect((await client.httl("h", "FIELDS", 1, "a"))[0]).toBeWithin(800, 901);
    expect(await client.hexpireat("h", 9e9, "FIELDS", 1, "b")).toEqual([1]);
    expect(await client.hpexpiretime("h", "FIELDS", 1, "b")).toEqual([9e12]);
    expect(await client.hpexpireat("h", 8e12, "FIELDS", 1, "b")).toEqual([1]);
    expect(await client.hexpiretime("h", "FIELDS", 1, "b")).toEqual([8e9]);
    expect(await client.hpersist("h", "FIELDS", 1, "b")).toEqual([1]);
    expect(await client.hpttl("h", "FIELDS", 1, "b")).toEqual([-1]);
    expect(await client.hgetex("h", "PX", 2 * HOUR_MS, "FIELDS", 1, "c")).toEqual(["3"]);
    expect(await client.hgetdel("h", "FIELDS", 2, "d", "missing")).toEqual(["4", null]);
    await server.clock.advance(HOUR_MS);
    expect(await client.hlen("h")).toBe(2); // HLEN counts an expired field until active expiry deletes it
    expect(await client.hgetall("h")).toEqual({ b: "2", c: "3" });
  } finally {
    client.close();
  }
});
