// The commands and categories that ACL rules can name. commands/acl/catalog.ts derives them from the rows.

export interface AclCommand {
  /** The id in the command table. */
  readonly id: number;
  /** The original name, such as `get` or `client|kill`. `rename-command` does not change it. */
  readonly name: string;
  /** The command's id and the ids of its subcommands. A rule for the command applies to all of them. */
  readonly ids: readonly number[];
  /** The names of the commands that do to one key what this command does to keys that it does not name. */
  readonly equivalents: readonly string[];
}

export interface Catalog {
  /** By name, in order of id. A container command precedes its subcommands. */
  readonly commands: ReadonlyMap<string, AclCommand>;
  /** The members of each category, by its name without `@`. */
  readonly categories: ReadonlyMap<string, readonly AclCommand[]>;
}

/** What the meaning of a rule depends on. All text in this folder is a byte string (base/byte-text.ts). */
export interface AclEnvironment {
  readonly catalog: Catalog;
  /** `acl-pubsub-default`: a new selector starts with all channels. */
  readonly allowsChannelsByDefault: boolean;
  /** Returns the SHA-256 digest in hexadecimal. */
  hashPassword(password: Uint8Array): string;
}
