// The users of a server, a sentinel or a proxy pool.
import { bytesOf } from "../base/byte-text.ts";
import type { AclEnvironment } from "./catalog.ts";
import { databaseOfChannel } from "./databases.ts";
import { READ_WRITE } from "./pattern-set.ts";
import { hasSeparator, RuleError } from "./rule-error.ts";
import { UserRules } from "./user-rules.ts";

export const DEFAULT_USER = "default";

/** The rules of each user, by name. */
export type UserDefinitions = ReadonlyMap<string, UserRules>;

/** An identity that clients refer to. A change of its rules applies to their next request. */
export class User {
  /** False if every request is allowed, so that no check is needed. */
  isRestricted = true;
  /** The databases that some selector allows. Undefined if a selector allows all. */
  databases: ReadonlySet<number> | undefined;
  isDeleted = false;
  #rules!: UserRules;

  constructor(
    readonly name: string,
    rules: UserRules,
  ) {
    this.rules = rules;
  }

  get rules(): UserRules {
    return this.#rules;
  }

  set rules(rules: UserRules) {
    this.#rules = rules;
    this.isRestricted = !rules.selectors.some((selector) => selector.allowsAll);
    const sets = rules.selectors.map(({ databases }) => databases);
    this.databases = sets.includes(undefined) ? undefined : new Set(sets.flatMap((set) => Array.from(set!)));
  }

  /** True if a selector allows the database. Such a selector need not allow any command or key. */
  canAccessDatabase(database: number): boolean {
    return this.databases === undefined || this.databases.has(database);
  }

  /** False for the keyspace notifications of a forbidden database, which even an allowed pattern must not deliver. */
  canReceiveMessage(channel: string): boolean {
    const database = this.databases && databaseOfChannel(channel);
    return database === undefined || this.canAccessDatabase(database);
  }

  canStaySubscribed(
    subscriptions: Readonly<Record<"channel" | "pattern" | "shard", Iterable<string>>>,
  ): boolean {
    if (!this.isRestricted) return true;
    const { channel, pattern, shard } = subscriptions;
    return (
      [...channel, ...shard].every((name) => this.#canReceive(name, false)) &&
      [...pattern].every((name) => this.#canReceive(name, true))
    );
  }

  /** A subscribed pattern must equal one of the user's patterns. */
  #canReceive(name: string, isPattern: boolean): boolean {
    const bytes = bytesOf(name);
    return this.#rules.selectors.some(({ channels }) =>
      isPattern ? channels.includes(name, READ_WRITE) : channels.allows(bytes, 0, bytes.length, READ_WRITE),
    );
  }
}

/** Returns the rules that make `password` a user's only password. An empty password means `nopass`. */
export const passwordRules = (password: string): string[] =>
  password === "" ? ["nopass"] : ["resetpass", `>${password}`];

/** Returns the rules of an enabled user with all permissions, which the default user starts with. */
export function unrestrictedRules(environment: AclEnvironment, password = ""): UserRules {
  return new UserRules(environment).with(["on", "~*", "&*", "+@all", ...passwordRules(password)]);
}

/** Throws RuleError if the name cannot be stored in an ACL file. */
export function checkUserName(name: string): void {
  if (hasSeparator(name)) throw new RuleError("badUserName");
}

export class Users {
  /** The user of a new connection. It cannot be deleted. */
  readonly default: User;
  /** The user of the replication stream and of AOF replay. It is not listed and cannot authenticate. */
  readonly superuser: User;
  /** Called with the users that were created, changed or deleted. */
  onChanged: (users: ReadonlySet<User>) => void = () => {};
  /** Called before a user is created, changed or deleted. */
  onRevised: (() => void) | undefined;
  /** Collects the names of deleted users, if it is defined. */
  deletedNames: Set<string> | undefined;
  readonly #byName = new Map<string, User>();

  constructor(readonly environment: AclEnvironment) {
    this.default = new User(DEFAULT_USER, unrestrictedRules(environment));
    this.superuser = new User("(superuser)", this.default.rules);
    this.#byName.set(DEFAULT_USER, this.default);
  }

  /** True if a new connection must authenticate. */
  get requiresAuthentication(): boolean {
    const { isEnabled, isPasswordless } = this.default.rules;
    return !isEnabled || !isPasswordless;
  }

  get(name: string): User | undefined {
    return this.#byName.get(name);
  }

  /** True if a selector of the user allows the command, which has a name such as `cluster|meet`. */
  mayRun({ rules }: User, command: string): boolean {
    const { id } = this.environment.catalog.commands.get(command)!;
    return rules.selectors.some(({ commands }) => commands.allowed[id] === 1);
  }

  /** True if the name belongs to a user other than the default user, or is in `deletedNames`. */
  isNamedUser(name: string): boolean {
    return name !== DEFAULT_USER && (this.#byName.has(name) || this.deletedNames?.has(name) === true);
  }

  /** Returns all users, sorted by name. */
  all(): User[] {
    return [...this.#byName.values()].toSorted((a, b) => (a.name < b.name ? -1 : 1));
  }

  /** Creates or changes a user, as ACL SETUSER does. Throws RuleError, and then changes nothing. */
  set(name: string, words: readonly string[]): void {
    checkUserName(name);
    this.define(name, (this.get(name)?.rules ?? new UserRules(this.environment)).with(words));
  }

  /** Creates a user, or replaces its rules in place, so that its clients keep their user. */
  define(name: string, rules: UserRules): void {
    this.onRevised?.();
    const user = this.#byName.getOrInsertComputed(name, () => new User(name, rules));
    user.rules = rules;
    this.onChanged(new Set([user]));
  }

  /** Returns the number of users that were deleted. Ignores the default user. */
  delete(names: readonly string[]): number {
    this.onRevised?.();
    const deleted = new Set<User>();
    for (const name of names) {
      const user = this.#byName.get(name);
      if (user === undefined || user === this.default) continue;
      this.#byName.delete(name);
      this.deletedNames?.add(name);
      user.isDeleted = true;
      deleted.add(user);
    }
    this.onChanged(deleted);
    return deleted.size;
  }

  /** Deletes all users except the default user and those in `kept`. */
  retain(kept: { has(name: string): boolean }): void {
    this.delete([...this.#byName.keys()].filter((name) => !kept.has(name)));
  }

  /** Replaces all users. An existing user changes in place, so its clients stay connected. */
  replaceAll(definitions: UserDefinitions): void {
    this.retain(definitions);
    for (const [name, rules] of definitions) this.define(name, rules);
  }

  /** Returns the user if it is enabled and accepts the password. */
  authenticate(name: string, password: Uint8Array): User | undefined {
    // Hash first, so that an unknown user takes as long as a wrong password.
    const hash = this.environment.hashPassword(password);
    const user = this.#byName.get(name);
    if (user === undefined) return undefined;
    let isAccepted = user.rules.isPasswordless;
    for (const known of user.rules.passwordHashes) isAccepted = isSameHash(known, hash) || isAccepted;
    return isAccepted && user.rules.isEnabled ? user : undefined;
  }
}

/** Compares two digests of equal length in constant time. */
function isSameHash(a: string, b: string): boolean {
  let difference = 0;
  for (let i = 0; i < a.length; i++) difference |= a.charCodeAt(i) ^ b.charCodeAt(i);
  return difference === 0;
}
