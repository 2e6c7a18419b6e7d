// Changes aliases. An alias is a part of its index's definition, so it is stored, moved and dropped with it. A switch
// gives both indexes a new version, and a shard therefore detects a query that was resolved before the switch.
import { ReplyError } from "../resp/errors.ts";
import type { Catalog } from "./catalog.ts";
import type { IndexDefinition } from "./definition/model.ts";
import { validated } from "./definition/parse.ts";

export type AliasCommand = "ft.aliasadd" | "ft.aliasdel" | "ft.aliasupdate";

const ALIAS_EXISTS = new ReplyError("Alias already exists");
const NO_SUCH_ALIAS = new ReplyError("Alias does not exist");
const ALIAS_CONFLICT = new ReplyError("Alias conflicts with an existing index name");
const NOT_AN_INDEX = new ReplyError("Unknown index name (or name is an alias itself)");

/**
 * Returns the changed definitions. The target comes first, so that the alias exists while they are stored in turn.
 * @param target undefined to delete the alias
 */
export function moveAlias(
  catalog: Catalog,
  alias: string,
  target: IndexDefinition | undefined,
): IndexDefinition[] {
  const others = catalog.indexesWithAlias(alias).filter(({ name }) => name !== target?.name);
  const released = Array.from(others, ({ definition }) => ({
    ...definition,
    aliases: definition.aliases.filter((one) => one !== alias),
  }));
  if (target === undefined) return released;
  return [validated({ ...target, aliases: [...target.aliases, alias] }), ...released];
}

/** Returns the definitions that a command changes. Throws a ReplyError. */
export function aliasChanges(
  catalog: Catalog,
  command: AliasCommand,
  [alias = "", name = ""]: readonly string[],
): IndexDefinition[] {
  const exists = catalog.indexesWithAlias(alias).length > 0;
  if (command === "ft.aliasdel") {
    if (!exists) throw NO_SUCH_ALIAS;
    return moveAlias(catalog, alias, undefined);
  }
  const target = catalog.get(name)?.definition;
  if (target === undefined) throw NOT_AN_INDEX;
  if (catalog.get(alias)?.definition !== undefined) throw ALIAS_CONFLICT;
  if (exists && command === "ft.aliasadd") throw ALIAS_EXISTS;
  return moveAlias(catalog, alias, target);
}
