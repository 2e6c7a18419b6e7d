// The ACL users of embedded nodes: the `users` option, the library's own login, and saving and restoring users.
import { parseUser } from "../../acl/acl-file.ts";
import { RuleError } from "../../acl/rule-error.ts";
import { DEFAULT_USER, type Users } from "../../acl/users.ts";
import { environment } from "../../admin/users/definitions.ts";
import { configuredPeerLogin, defaultLogin, isAccepted, type Login } from "../../admin/users/login.ts";
import { fromUnicode, toUnicode } from "../../base/byte-text.ts";
import type { Config } from "../../config/config.ts";
import type { Line } from "../../config/lines.ts";
import { randomHex } from "../../io/random.ts";
import type { AclUsers, Directives } from "../api.ts";
import { ArgumentError, typeOf } from "../validation/values.ts";

export const INTERNAL_USER = "slotmesh-internal";
const PASSWORD_BYTES = 32;

let internalPassword: string | undefined;
const internalLogin = (): Login => ({
  name: INTERNAL_USER,
  password: (internalPassword ??= randomHex(PASSWORD_BYTES)),
});

const internalRules = (): string => `on >${internalLogin().password} ~* &* +@all`;

const wordsOf = (rules: string): string[] => fromUnicode(rules).split(/[\t-\r ]+/);

/** Validates the `users` option. The errors never quote a value, because it may contain a password. */
export function readUsers(value: unknown): AclUsers {
  if (typeOf(value) !== "Object")
    throw new ArgumentError('users must be an object such as { app: "on >password ~* +@all" }');
  const entries = Object.entries(value as object).filter(([, rules]) => rules !== undefined);
  for (const [name, rules] of entries) {
    const option = `users[${JSON.stringify(name.replace(/\s.*/s, " ..."))}]`;
    if (typeof rules !== "string") throw new ArgumentError(`${option} must be a string of ACL rules`);
    if (name === INTERNAL_USER) throw new ArgumentError(`${option} is reserved: choose another name`);
    try {
      parseUser(environment, fromUnicode(name), wordsOf(rules));
    } catch (error) {
      if (error instanceof RuleError)
        throw new ArgumentError(`${option} is invalid: ${toUnicode(error.safeMessage)}`);
      throw error;
    }
  }
  return Object.fromEntries(entries);
}

export const userLines = (users: AclUsers): Line[] =>
  Object.entries(users).map(([name, rules]) => {
    const start = ["user", fromUnicode(name)];
    return { text: start.join(" "), words: start.concat(wordsOf(rules)), where: "the options" };
  });

interface AccessOptions {
  readonly config?: Directives | undefined;
  readonly users?: AclUsers | undefined;
}

/**
 * Gives nodes the credentials for connecting to each other, unless `masterauth` is set. If `users` redefines the
 * default user, the nodes and the library get their own user. Otherwise they use `requirepass`.
 */
export function withPeerAccess<Options extends AccessOptions>(options: Options): Options {
  const { config = {}, users = {} } = options;
  if (users[DEFAULT_USER] === undefined) {
    const password = config["requirepass"];
    return password === undefined
      ? options
      : { ...options, config: { masterauth: String(password), ...config } };
  }
  const { name, password } = internalLogin();
  const hasOwn = Object.keys(config).some((each) => /^(master|primary)auth$/i.test(each));
  return {
    ...options,
    users: { ...users, [name]: internalRules() },
    config: hasOwn ? config : { ...config, masteruser: name, masterauth: password },
  };
}

/** Adds the internal user, unless the library has an unrestricted login. A single server starts without that user. */
export function admitLibrary(users: Users, config: Config): void {
  const login = libraryLogin(users, config);
  if (isAccepted(users, login) && !users.get(login.name)!.isRestricted) return;
  users.define(INTERNAL_USER, parseUser(users.environment, INTERNAL_USER, wordsOf(internalRules())));
}

/** Returns the login for the library's own connections to a node. Prefers an unrestricted user. */
export function libraryLogin(users: Users, config: Config): Login {
  const accepted = [internalLogin(), defaultLogin(config), configuredPeerLogin(config)].filter((each) =>
    isAccepted(users, each),
  );
  return accepted.find(({ name }) => !users.get(name)!.isRestricted) ?? accepted[0] ?? defaultLogin(config);
}

/** A node's users at one time. Stores only text, so that it does not keep a stopped node in memory. */
export class UsersSnapshot {
  readonly #rules: ReadonlyMap<string, readonly string[]>;

  private constructor(
    rules: ReadonlyMap<string, readonly string[]>,
    private readonly deletedNames: readonly string[],
  ) {
    this.#rules = rules;
  }

  static of(users: Users): UsersSnapshot {
    const described = new Map(users.all().map(({ name, rules }) => [name, rules.describe()]));
    return new UsersSnapshot(described, [...(users.deletedNames ?? [])]);
  }

  /**
   * Returns these users for the nodes of another handle. Those nodes log in to each other as the internal or the
   * default user, so they keep their own versions of both, unless the default user has changed since `initial`.
   * @param base the initial users of the other handle
   */
  transfer(initial: UsersSnapshot, base: UsersSnapshot): UsersSnapshot {
    const isDefaultKept = this.#textOf(DEFAULT_USER) === initial.#textOf(DEFAULT_USER);
    const isOwn = (name: string): boolean =>
      name === INTERNAL_USER || (name === DEFAULT_USER && isDefaultKept);
    const saved = [...this.#rules].filter(([name]) => !isOwn(name));
    return new UsersSnapshot(
      new Map([...saved, ...[...base.#rules].filter(([name]) => isOwn(name))]),
      this.deletedNames,
    );
  }

  /** True if clients may have connected without the default user's initial password. */
  needsRestart(users: Users): boolean {
    const words = this.#rules.get(DEFAULT_USER)!;
    const wasOpen = words.includes("on") && words.includes("nopass");
    return !wasOpen && this.#hasChanged(users, DEFAULT_USER);
  }

  /** Deletes added users, and restores the other users without disconnecting their clients. */
  restore(users: Users): void {
    users.retain(this.#rules);
    users.deletedNames?.clear();
    for (const name of this.deletedNames) users.deletedNames?.add(name);
    for (const [name, words] of this.#rules)
      if (this.#hasChanged(users, name)) users.define(name, parseUser(users.environment, name, words));
  }

  #hasChanged(users: Users, name: string): boolean {
    return users.get(name)?.rules.describe().join(" ") !== this.#textOf(name);
  }

  #textOf(name: string): string | undefined {
    return this.#rules.get(name)?.join(" ");
  }
}
