// The syntax of the `db=` rule, and the database that a keyspace notification belongs to.
import { RuleError } from "./rule-error.ts";

const MAX_DATABASE = 2 ** 31 - 1;
/** Includes the subkey notifications of Redis 8.8. */
const NOTIFICATION_CHANNEL = /^__(?:sub)?key(?:space|event|spaceitem|spaceevent)@(\d+)__:/;

/** Parses the text after `db=`, and returns the databases in ascending order. Throws RuleError. */
export function parseDatabases(list: string): ReadonlySet<number> {
  const databases = list.split(",").map((item) => {
    if (!/^[\t-\r ]*[+-]?\d+$/.test(item)) throw new RuleError("syntax");
    const database = Number(item);
    if (database < 0 || database > MAX_DATABASE) throw new RuleError("databaseOutOfRange");
    return database;
  });
  return new Set(databases.toSorted((a, b) => a - b));
}

/** Returns undefined unless the channel is a keyspace or keyevent channel. */
export function databaseOfChannel(channel: string): number | undefined {
  const digits = NOTIFICATION_CHANNEL.exec(channel)?.[1];
  return digits === undefined ? undefined : Number(digits);
}
