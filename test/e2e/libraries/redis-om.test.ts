// Runs redis-om's repositories against an embedded server, on hashes and on JSON documents.
import { beforeAll, describe, expect, test } from "bun:test";
import { type RedisClientConnection, Repository, Schema, type Search } from "redis-om";
import { startServer } from "../../../src/embed/index.ts";
import { fileScope } from "../../support/cleanup.ts";
import { createClient } from "../../support/redis-om.ts";

const FIELDS = {
  name: { type: "text" },
  surfaces: { type: "string[]" },
  lengthKm: { type: "number", sortable: true },
  isOpen: { type: "boolean" },
  start: { type: "point" },
} as const;

const HARBOUR = { longitude: 5.32, latitude: 60.39 };
const PLATEAU = { longitude: 7.5, latitude: 60.6 };
const TRAILS = {
  quay: { name: "Walking the old quay", surfaces: ["paved"], lengthKm: 3, isOpen: true, start: HARBOUR },
  ridge: { name: "Ridge walk", surfaces: ["rock", "dirt road"], lengthKm: 14, isOpen: false, start: HARBOUR },
  lakes: { name: "Seven lakes", surfaces: ["dirt road"], lengthKm: 21.5, isOpen: true, start: PLATEAU },
};

const longestFirst = (search: Search): Promise<string[]> => search.sortDescending("lengthKm").allIds();

describe("redis-om", () => {
  const scope = fileScope();
  let client: RedisClientConnection;

  beforeAll(async () => {
    const server = await startServer();
    client = createClient({ url: server.url, socket: { connectTimeout: 600_000 } });
    scope.defer(async () => {
      if (client.isOpen) await client.quit();
      await server.stop();
    });
    await client.connect();
  });

  test.each(["HASH", "JSON"] as const)("saves, finds and removes entities as %s", async (dataStructure) => {
    const trails = new Repository(new Schema(dataStructure, FIELDS, { dataStructure }), client);
    // redis-om first drops the index, and ignores only one exact error text.
    await trails.createIndex();
    for (const [id, trail] of Object.entries(TRAILS)) await trails.save(id, trail);
    const where = (field: keyof typeof FIELDS) => trails.search().where(field);

    expect(await longestFirst(where("name").matches("walks"))).toEqual(["ridge", "quay"]);
    expect(await longestFirst(where("lengthKm").gt(3))).toEqual(["lakes", "ridge"]);
    const openDirtRoads = where("surfaces").contains("dirt road").and("isOpen").true();
    expect(await openDirtRoads.all()).toMatchObject([TRAILS.lakes]);
    const nearby = where("start").inRadius((circle) => circle.origin(HARBOUR).radius(5).kilometers);
    expect(await longestFirst(nearby)).toEqual(["ridge", "quay"]);

    await trails.remove("ridge");
    expect(await nearby.allIds()).toEqual(["quay"]);
    await trails.dropIndex();
    await expect(nearby.count()).rejects.toThrow("no such index");
  });
});
