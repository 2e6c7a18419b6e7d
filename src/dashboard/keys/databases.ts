// Finds out how many databases a deployment has.
import { fieldsOf } from "../../resp/reply-reader.ts";
import { type NamedNode, queryNodes } from "./node-queries.ts";

const DEFAULT_DATABASES = 16;

/** Assumes the default if the node refuses CONFIG GET. Does not count pinned databases. */
export async function countDatabases(node: NamedNode | undefined, isCluster: boolean): Promise<number> {
  const directive = isCluster ? "cluster-databases" : "databases";
  const { items } = await queryNodes(node === undefined ? [] : [node], async (link) => [
    Number(fieldsOf(await link.ask("CONFIG", "GET", directive)).get(directive)),
  ]);
  return items[0] || (isCluster ? 1 : DEFAULT_DATABASES);
}
