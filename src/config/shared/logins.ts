// A `user` line can have a password that `slotmesh acl apply` has since replaced, or `on` for a user that it has disabled.
// An edit of the line's permissions must undo neither, so these two parts of a line apply only once they are edited too.
import type { UserRules } from "../../acl/user-rules.ts";

export const LOGIN_PARTS = ["state", "passwords"] as const;
export type LoginPart = (typeof LOGIN_PARTS)[number];

/** Only these rules are compared, so that a typing error in the permissions is no edit of the passwords. */
export const isLoginRule = (rule: string): boolean =>
  /^([><#!]|(on|off|nopass|resetpass|reset)$)/i.test(rule);

/** Returns the rules that give another user the same state or the same passwords. */
export function loginRules(rules: UserRules, part: LoginPart): string[] {
  if (part === "state") return [rules.isEnabled ? "on" : "off"];
  if (rules.isPasswordless) return ["nopass"];
  return ["resetpass", ...Array.from(rules.passwordHashes, (hash) => `#${hash}`).toSorted()];
}

export const hasSamePart = (a: UserRules, b: UserRules, part: LoginPart): boolean =>
  loginRules(a, part).join() === loginRules(b, part).join();

/** The digests of one part of a user's line, in an included file and in the main file or ACL file. Empty without a line. */
export type PartDigests = readonly [included: string, main: string];

export type Logins = ReadonlyMap<string, Readonly<Record<LoginPart, PartDigests>>>;

type Pairs<Value> = readonly (readonly [name: string, Value])[];

export interface StoredLogins extends Record<LoginPart, Pairs<PartDigests>> {
  readonly own: Pairs<Record<LoginPart, PartDigests>>;
}

/** The parts of `user` lines that the operator has not changed since the cluster's entry. */
export class UneditedLogins {
  /** The digests of each such part at the last reading. */
  readonly #parts: Record<LoginPart, Map<string, PartDigests>>;
  /** The lines of the operator's own copy of the files, which may return after a node has saved them. */
  #own: Logins;

  constructor(
    private logins: Logins,
    stored?: StoredLogins,
  ) {
    this.#parts = { state: new Map(stored?.state), passwords: new Map(stored?.passwords) };
    this.#own = stored === undefined ? logins : new Map(stored.own);
  }

  toJSON(): StoredLogins {
    return { state: [...this.#parts.state], passwords: [...this.#parts.passwords], own: [...this.#own] };
  }

  partsOf(name: string): LoginPart[] {
    return LOGIN_PARTS.filter((part) => this.#parts[part].has(name));
  }

  /** @param isOwnCopy false if the files are a version of those that a node has saved */
  read(logins: Logins, isOwnCopy: boolean): void {
    this.#update(logins, (name, part) => {
      const [included, main] = logins.get(name)![part];
      const [lastIncluded, lastMain] = this.#parts[part].get(name)!;
      const ownMain = this.#own.get(name)?.[part][1] ?? "";
      return included === lastIncluded && (main === lastMain || (isOwnCopy && main === ownMain));
    });
    if (isOwnCopy) this.#own = logins;
  }

  /** A saved part is no edit if it has the cluster's value. */
  save(logins: Logins, hasClusterValue: (name: string, part: LoginPart) => boolean): void {
    this.#update(logins, hasClusterValue);
  }

  /** Marks parts of the user's line as older than the cluster's entry, and the other parts as newer. */
  supersede(name: string, parts: readonly string[] = LOGIN_PARTS): void {
    for (const part of LOGIN_PARTS) {
      const digests = this.logins.get(name)?.[part];
      if (digests === undefined || !parts.includes(part)) this.#parts[part].delete(name);
      else this.#parts[part].set(name, digests);
    }
  }

  /** Called with the users whose lines are newer than the cluster's entry. */
  supersedeAllExcept(newer: ReadonlySet<string>): void {
    for (const name of this.logins.keys()) if (!newer.has(name)) this.supersede(name);
  }

  #update(logins: Logins, isUnedited: (name: string, part: LoginPart) => boolean): void {
    this.logins = logins;
    for (const part of LOGIN_PARTS)
      for (const name of this.#parts[part].keys())
        if (logins.has(name) && isUnedited(name, part)) this.#parts[part].set(name, logins.get(name)![part]);
        else this.#parts[part].delete(name);
  }
}
