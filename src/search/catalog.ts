// The index definitions of one node. A definition is the only part of an index that is stored and replicated.
import { type Entry, VersionedCatalog } from "../catalog/catalog.ts";
import type { IndexDefinition } from "./definition/model.ts";

export type CatalogEntry = Entry<IndexDefinition>;

export class Catalog extends VersionedCatalog<IndexDefinition> {}
