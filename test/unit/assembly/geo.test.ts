// Tests the engine's geospatial commands. Search results are compared with a brute-force scan of all members.
import { expect, test } from "bun:test";
import { InProcess } from "../../support/inprocess.ts";
import { seeded } from "../../support/random.ts";
import { plain } from "../../support/resp.ts";

const ask = (engine: InProcess, ...args: (string | number)[]): unknown =>
  plain(engine.run(...args).reply.value);

test("GEOSEARCH returns all members within the radius, nearest first", async () => {
  await seeded((random) => {
    const engine = new InProcess();
    const names = Array.from({ length: 400 }, (_, i) => `m${i}`);
    const isClustered = random.chance(0.5);
    for (const name of names) {
      const longitude = isClustered ? 13 + random.unit() : random.unit() * 360 - 180;
      const latitude = isClustered ? 38 + random.unit() : random.unit() * 160 - 80;
      engine.run("GEOADD", "k", longitude, latitude, name);
    }
    for (let i = 0; i < 60; i++) {
      const centre = random.pick(names);
      // A search covers only the geohash cells around the centre, so the radius must be well below the size
      // of the earth.
      const km = random.unit() * (isClustered ? 100 : 3000);
      const distances = new Map(
        names.map((name) => [name, Number(ask(engine, "GEODIST", "k", centre, name, "km"))]),
      );
      const near = names.filter((name) => distances.get(name)! <= km - 0.001);
      const found = ask(
        engine,
        "GEOSEARCH",
        "k",
        "FROMMEMBER",
        centre,
        "BYRADIUS",
        km,
        "km",
        "ASC",
      ) as string[];
      const foundDistances = found.map((name) => distances.get(name)!);
      expect(foundDistances).toEqual(foundDistances.toSorted((a, b) => a - b));
      expect(Math.max(...foundDistances)).toBeLessThanOrEqual(km + 0.001);
      for (const name of near) expect(found).toContain(name);
    }
  });
});

test("the error for invalid coordinates formats them like printf's %f", () => {
  const engine = new InProcess();
  const cases = {
    "0x1p9": "512.000000",
    "-0x1.8p+8": "-384.000000",
    "+0xFF": "255.000000",
    "-inf": "-inf",
    "1e22": "10000000000000000000000.000000",
    "200.5": "200.500000",
  };
  for (const [sent, shown] of Object.entries(cases)) {
    const { raw } = engine.run("GEOADD", "k", sent, "-0", "m").reply;
    expect(raw.toString()).toBe(`-ERR invalid longitude,latitude pair ${shown},-0.000000\r\n`);
  }
});

test("GEOADD is propagated as ZADD with geohash scores", () => {
  const { records } = new InProcess().run("GEOADD", "k", "CH", "13.361389", "38.115556", "Palermo");
  expect(records).toEqual([["zadd", "k", "CH", "3479099956230698", "Palermo"]]);
});
