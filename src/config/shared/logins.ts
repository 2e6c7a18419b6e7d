// A `user` line can have a password that `slotmesh acl apply` has since replaced, or `on` for a user that it has disabled.
// An edit of the line's permissions must undo neither, so these two parts of a line apply only once they are edited too.
import type { UserRules } from "../../acl/user-rules.ts";

export const LOGIN_PARTS = ["state", "passwords"] as const;
export type LoginPart = (typeof LOGIN_PARTS)[number];

/** Returns the rules that give another user the same state or the same passwords. */
export function loginRules(rules: UserRules, part: LoginPart): string[] {
  if (part === "state") return [rules.isEnabled ? "on" : "off"];
  if (rules.isPasswordless) return ["nopass"];
  return ["resetpass", ...Array.from(rules.passwordHashes, (hash) => `#${hash}`).toSorted()];
}

export const hasSamePart = (a: UserRules, b: UserRules, part: LoginPart): boolean =>
  loginRules(a, part).join() === loginRules(b, part).join();

/** The digests of the parts of each `user` line. */
export type Logins = ReadonlyMap<string, Readonly<Record<LoginPart, string>>>;

/** The digests of a part when an entry superseded it, and at the last reading. They differ after a node's save. */
type Versions = readonly [first: string, last: string];

export type StoredLogins = Record<LoginPart, readonly (readonly [name: string, Versions])[]>;

/** The parts of `user` lines that the operator has not changed since the cluster's entry. */
export class UneditedLogins {
  readonly #parts: Record<LoginPart, Map<string, Versions>>;

  constructor(
    private logins: Logins,
    stored?: StoredLogins,
  ) {
    this.#parts = { state: new Map(stored?.state), passwords: new Map(stored?.passwords) };
  }

  toJSON(): StoredLogins {
    return { state: [...this.#parts.state], passwords: [...this.#parts.passwords] };
  }

  partsOf(name: string): LoginPart[] {
    return LOGIN_PARTS.filter((part) => this.#parts[part].has(name));
  }

  /** @param isDeployed true if the operator's own copy has replaced a file that a node had saved */
  read(logins: Logins, isDeployed: boolean): void {
    this.#update(logins, (name, part, [first, last]) => {
      const digest = logins.get(name)![part];
      return digest === last || (isDeployed && digest === first);
    });
  }

  /** A saved part is no edit if it has the cluster's value. */
  save(logins: Logins, hasClusterValue: (name: string, part: LoginPart) => boolean): void {
    this.#update(logins, hasClusterValue);
  }

  /** Marks parts of the user's line as older than the cluster's entry, and the other parts as newer. */
  supersede(name: string, parts: readonly string[] = LOGIN_PARTS): void {
    for (const part of LOGIN_PARTS) {
      const digest = this.logins.get(name)?.[part];
      if (digest === undefined || !parts.includes(part)) this.#parts[part].delete(name);
      else if (!this.#parts[part].has(name)) this.#parts[part].set(name, [digest, digest]);
    }
  }

  /** Called with the users whose lines are newer than the cluster's entry. */
  supersedeAllExcept(newer: ReadonlySet<string>): void {
    for (const name of this.logins.keys()) if (!newer.has(name)) this.supersede(name);
  }

  #update(logins: Logins, isUnedited: (name: string, part: LoginPart, versions: Versions) => boolean): void {
    this.logins = logins;
    for (const part of LOGIN_PARTS)
      for (const [name, versions] of this.#parts[part])
        if (logins.has(name) && isUnedited(name, part, versions))
          this.#parts[part].set(name, [versions[0], logins.get(name)![part]]);
        else this.#parts[part].delete(name);
  }
}
