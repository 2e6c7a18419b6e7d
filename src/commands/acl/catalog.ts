// Derives the names that ACL rules can use from a command table.
import type { AclCommand, Catalog } from "../../acl/catalog.ts";
import { categoriesOf } from "../categories.ts";
import { aclCategories, type AclCategory } from "../row.ts";
import type { CommandTable } from "../table.ts";

const ADMIN: readonly AclCategory[] = ["admin", "slow", "dangerous"];

/**
 * slotmesh has no MODULE command, but rules may name it. Many ACL files of Redis have `-module`, and such a rule
 * must survive when users are copied from a slotmesh node to a redis-server.
 */
const MODULE_COMMANDS: readonly (readonly [name: string, categories: readonly AclCategory[]])[] = [
  ["module", ["slow"]],
  ["module|help", ["slow"]],
  ...["list", "load", "loadex", "unload"].map((name) => [`module|${name}`, ADMIN] as const),
];

const catalogs = new WeakMap<CommandTable, Catalog>();

export function catalogOf(table: CommandTable): Catalog {
  const catalog = catalogs.get(table) ?? buildCatalog(table);
  catalogs.set(table, catalog);
  return catalog;
}

function buildCatalog({ rows }: CommandTable): Catalog {
  const commands = new Map<string, AclCommand>();
  const categories = new Map<string, AclCommand[]>(aclCategories.map((name) => [name, []]));
  const add = (command: AclCommand, memberOf: readonly AclCategory[]): void => {
    commands.set(command.name, command);
    for (const category of memberOf) categories.get(category)!.push(command);
  };
  for (const row of rows) {
    const ids = [row.id, ...row.subcommands.map(({ id }) => id)];
    const isInRedis7 = Number.parseFloat(row.command.since) <= 7;
    add({ id: row.id, name: row.fullName, ids, isInRedis7 }, categoriesOf(row));
  }
  if (rows.some(({ group }) => group === "sentinel")) return { commands, categories };
  const moduleIds = MODULE_COMMANDS.map((_, i) => rows.length + i);
  for (const [i, [name, memberOf]] of MODULE_COMMANDS.entries()) {
    const id = moduleIds[i]!;
    add({ id, name, ids: i === 0 ? moduleIds : [id], isInRedis7: true }, memberOf);
  }
  return { commands, categories };
}
