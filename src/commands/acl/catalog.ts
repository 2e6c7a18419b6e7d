// Derives the names that ACL rules can use from a command table.
import type { AclCommand, Catalog } from "../../acl/catalog.ts";
import { categorySetOf } from "../categories.ts";
import { aclCategories } from "../row.ts";
import type { CommandTable } from "../table.ts";

const catalogs = new WeakMap<CommandTable, Catalog>();

/** Modules call this while they load, before `checkRuntime` can refuse a runtime that lacks `getOrInsertComputed`. */
export function catalogOf(table: CommandTable): Catalog {
  if (!catalogs.has(table)) catalogs.set(table, buildCatalog(table));
  return catalogs.get(table)!;
}

function buildCatalog({ rows }: CommandTable): Catalog {
  const commands = new Map<string, AclCommand>();
  const categories = new Map<string, AclCommand[]>(aclCategories.map((name) => [name, []]));
  for (const row of rows) {
    const ids = [row.id, ...row.subcommands.map(({ id }) => id)];
    const { equivalents = [] } = row.command;
    const command = { id: row.id, name: row.fullName, ids, equivalents };
    commands.set(command.name, command);
    for (const category of categorySetOf(row)) categories.get(category)!.push(command);
  }
  return { commands, categories };
}
