// The limit on the tombstones of a catalog.
import { expect, test } from "bun:test";
import { Catalog, type CatalogEntry } from "../../../../src/search/catalog.ts";
import {
  adoptEntries,
  MAX_TOMBSTONES,
  pruneTombstones,
  tombstoneOf,
} from "../../../../src/catalog/reconciliation.ts";
import { parseDefinition } from "../../../../src/search/definition/parse.ts";

const entryOf = (name: string, counter: number): CatalogEntry => ({
  name,
  version: { counter, origin: "" },
  definition: parseDefinition([name, "SCHEMA", "n", "NUMERIC"]),
});

test("a full catalog keeps the tombstones of its latest drops, however old their indexes were", () => {
  const catalog = new Catalog();
  const old = entryOf("old", 1);
  const dropped = Array.from({ length: MAX_TOMBSTONES + 1 }, (_, n) => tombstoneOf(entryOf(`${n}`, 2)));
  adoptEntries(catalog, [old, ...dropped]);
  expect(catalog.entries()).toEqual([old, ...dropped.slice(0, -1)]);
  adoptEntries(catalog, [tombstoneOf(old), old]);
  pruneTombstones(catalog);
  expect(catalog.entries()).toEqual([...dropped.slice(1, -1), tombstoneOf(old)]);
});
