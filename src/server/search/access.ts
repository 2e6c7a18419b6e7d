// The keys on which a user's search commands may act. These commands name no keys, so the ACL check of a request
// covers none.
import { READ, READ_WRITE } from "../../acl/pattern-set.ts";
import type { Selector } from "../../acl/selector.ts";
import type { User, Users } from "../../acl/users.ts";
import { lowerAscii } from "../../base/ascii.ts";
import type { Client } from "../../commands/client.ts";
import type { CommandTable } from "../../commands/table.ts";
import type { Visibility } from "../../engine/search/model.ts";
import { ReplyError } from "../../resp/errors.ts";
import type { AliasCommand } from "../../search/aliases.ts";
import type { IndexDefinition } from "../../search/definition/model.ts";

export type SearchCommand =
  | AliasCommand
  | `ft.${"aliaslist" | "explain" | "explaincli" | "syndump" | "synupdate"}`
  | `ft.${"aggregate" | "alter" | "create" | "dropindex" | "hybrid" | "info" | "search" | "tagvals"}`;

export class SearchAccess {
  /** @param commands the commands under their original names */
  constructor(private readonly commands: CommandTable) {}

  /** Returns the documents on which a client's command may act. A replayed command has no limits. Throws like `patterns`. */
  visibility(
    client: Client,
    command: SearchCommand,
    definition: IndexDefinition,
    database = client.database,
  ): Visibility {
    const isReplayed = client.kind === "master";
    const keyPatterns = isReplayed ? undefined : this.patterns(client.user, command, definition, database);
    return { slots: undefined, keyPatterns };
  }

  /**
   * Returns the patterns of the keys that the user may read with `command`, or read and write if the command is a
   * write. Undefined means all keys with the index's prefixes.
   *
   * Rules that name neither the command nor `@search`, such as `+@all -@hash`, may be older than search. They count
   * only if they also allow the row's `equivalents`. Throws a ReplyError if no selector of the user counts.
   * @param database the database of the index
   */
  patterns(
    user: User,
    command: SearchCommand,
    definition: IndexDefinition,
    database = 0,
  ): readonly string[] | undefined {
    const { id, command: row } = this.commands.named(command)!;
    const isName = (word: string): boolean =>
      [definition.name, ...definition.aliases].some((name) => lowerAscii(name) === lowerAscii(word));
    const isAllowed = ({ commands }: Selector): boolean =>
      commands.allowed[id] === 1 ? commands.trusts(command) : [...commands.firstArgumentsOf(id)].some(isName);
    let selectors = user.rules.selectors.filter((each) => each.allowsDatabase(database) && isAllowed(each));
    if (selectors.length === 0)
      throw new ReplyError(
        `NOPERM this request needs the ACL rule +${command} or +@search, ` +
          `or permission to run ${row.equivalents!.join(" and ")}`,
      );
    // A TEMPORARY index deletes its documents when it expires.
    if ((command === "ft.create" || command === "ft.alter") && definition.idleSeconds !== undefined)
      selectors = selectors.filter(({ commands }) =>
        ["del", "ft.dropindex"].some((name) => commands.allowed[this.commands.named(name)!.id] === 1),
      );
    const bits = row.flags.includes("write") ? READ_WRITE : READ;
    if (selectors.some(({ keys }) => keys.includes("*", bits))) return undefined;
    const patterns = selectors.flatMap(({ keys }) =>
      keys.patterns.filter(({ access }) => (access & bits) === bits).map(({ text }) => text),
    );
    return coversPrefixes(patterns, definition.prefixes) ? undefined : patterns;
  }
}

/** True if the patterns certainly match every key that starts with one of the prefixes. */
function coversPrefixes(patterns: readonly string[], prefixes: readonly string[]): boolean {
  const starts = patterns.flatMap((pattern) => /^([^*?[\\]*)\*$/.exec(pattern)?.[1] ?? []);
  return prefixes.every((prefix) => starts.some((start) => prefix.startsWith(start)));
}

export function keyPatternsOf(users: Users): ReadonlySet<string> {
  const selectors = users.all().flatMap(({ rules }) => rules.selectors);
  return new Set(selectors.flatMap(({ keys }) => keys.patterns.map(({ text }) => text)));
}
