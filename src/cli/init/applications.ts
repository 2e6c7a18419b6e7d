// The users of `slotmesh init --app`. Each is confined to one pinned database. users.acl is their only record.
import { printableLine } from "../../base/printable.ts";
import { OperatorError } from "../../client/errors.ts";
import { commandTable } from "../../commands/families.ts";
import { configuredUsers } from "../../config/users.ts";
import { type Flags, usageError } from "../command-line/flags.ts";
import type { InitDirectory } from "./directory.ts";
import { listOf } from "./plan.ts";
import { APP_RULES, keepPassword, readSharedConfig, userLine } from "./secrets.ts";

/** The `@dangerous` commands that reach only the selected database. */
const OWN_DATABASE_RULES = "+flushdb +keys +sort +sort_ro";

/** The database of each application, by the name of its user. */
export type Applications = ReadonlyMap<string, number>;

/** Throws an OperatorError if a flag is invalid. */
export function readApplications(flags: Flags): Applications {
  const applications = new Map<string, number>();
  for (const word of listOf(flags, "app")) {
    const [, name, database] = /^([a-z\d][\w-]{0,62})=([1-9]\d*)$/.exec(word) ?? [];
    if (name === undefined)
      throw usageError(
        "init",
        `--app needs a name and a database from 1 up, as in shop=1, not '${printableLine(word)}'`,
      );
    if (applications.has(name)) throw usageError("init", `--app names ${name} twice`);
    applications.set(name, Number(database));
  }
  return applications;
}

/** Adds the users that are missing. Throws an OperatorError before the first change if one cannot be added. */
export function addApplications(directory: InitDirectory, applications: Applications): void {
  const config = readSharedConfig(directory);
  const users = configuredUsers(config, commandTable);
  for (const [name, database] of applications) {
    if (!config.flag("cluster-pinned-databases") || database >= config.number("databases"))
      throw new OperatorError(
        `--app ${name}=${database} needs 'cluster-pinned-databases yes' and more than ${database} databases in ${directory.pathOf("shared.conf")}`,
      );
    const user = users.get(name);
    if (user !== undefined && (user.databases?.size !== 1 || !user.canAccessDatabase(database)))
      throw new OperatorError(
        `the user ${name} exists, and is not confined to database ${database}: choose another name, or edit ${directory.pathOf("users.acl")}`,
      );
  }
  const lines = [...applications]
    .filter(([name]) => users.get(name) === undefined)
    .map(([name, database]) =>
      userLine(name, keepPassword(directory, name), `db=${database} ${APP_RULES} ${OWN_DATABASE_RULES}`),
    );
  directory.append("users.acl", lines);
}
