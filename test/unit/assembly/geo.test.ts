// Tests the engine's geospatial commands. Search results are compared with a brute-force scan of all members.
import { expect, test } from "bun:test";
import { InProcess } from "../../support/engine/inprocess.ts";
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
      engine.must("GEOADD", "k", longitude, latitude, name);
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

test("BYPOLYGON finds each member of a rectangle once, also if the rectangle spans the map", async () => {
  await seeded((random) => {
    const engine = new InProcess();
    const points = Array.from(
      { length: 500 },
      () => [random.between(-180, 179) + 0.5, random.between(-85, 84) + 0.5] as const,
    );
    for (const [i, point] of points.entries()) engine.must("GEOADD", "k", ...point, i);
    const range = (limit: number): number[] =>
      [-limit, limit]
        .map((edge) => (random.chance(0.3) ? edge : random.between(-limit, limit)))
        .toSorted((a, b) => a - b);
    for (let round = 0; round < 500; round++) {
      const [west = 0, east = 0, south = 0, north = 0] = [...range(180), ...range(85)];
      const corners = [west, south, east, south, east, north, west, north];
      const found = ask(engine, "GEOSEARCH", "k", "BYPOLYGON", 4, ...corners) as string[];
      const inside = points.flatMap(([x, y], i) =>
        x > west && x < east && y > south && y < north ? [`${i}`] : [],
      );
      expect(found.toSorted(), corners.join(" ")).toEqual(inside.toSorted());
    }
  });
});

const GRID_MEMBERS = 5000;

/** Returns an engine whose key `k` has members between 0 and 1 degrees on both axes. */
function withGrid(): InProcess {
  const engine = new InProcess();
  engine.must(
    "GEOADD",
    "k",
    ...Array.from({ length: GRID_MEMBERS }, (_, i) => [(i % 70) / 70, i / GRID_MEMBERS, i]).flat(),
  );
  return engine;
}

test("BYPOLYGON accepts a detailed outline, and refuses a zigzag whose edges all pass every member", () => {
  const engine = withGrid();
  const count = 20_000;
  const search = (vertex: (i: number) => number[]): unknown =>
    ask(
      engine,
      "GEOSEARCHSTORE",
      "d",
      "k",
      "BYPOLYGON",
      count,
      ...[...Array(count).keys()].flatMap(vertex).map((x) => Math.round(x * 100) / 100),
    );
  expect(search((i) => [Math.cos, Math.sin].map((axis) => 2 * axis((2 * Math.PI * i) / count)))).toBe(
    GRID_MEMBERS,
  );
  expect(search((i) => [i / count, i % 2])).toStartWith("-ERR the polygon is too complex");
  expect(ask(engine, "ZCARD", "d")).toBe(GRID_MEMBERS);
  expect(ask(engine, "GEOSEARCHSTORE", "d", "k", "FROMLONLAT", 0, 0, "BYRADIUS", 500, "km")).toBe(
    GRID_MEMBERS,
  );
});

test("GEOSEARCHSTORE BYPOLYGON propagates its result", () => {
  const [master, replica] = [withGrid(), new InProcess()];
  replica.must("SET", "d", "old");
  const { records } = master.run("GEOSEARCHSTORE", "d", "k", "BYPOLYGON", 3, 0, 0, 1, 0, 0, 1, "STOREDIST");
  expect(records.map(([name]) => name)).toEqual(["DEL", "ZADD", "ZADD", "ZADD"]);
  for (const record of records) replica.must(...record);
  const request = ["ZRANGE", "d", 0, -1, "WITHSCORES"];
  expect(ask(replica, ...request)).toEqual(ask(master, ...request));
});
