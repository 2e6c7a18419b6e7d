// The `user` directive. slotmesh has no ACL, but CONFIG REWRITE of Redis and Valkey always writes the default
// user. A line is accepted only if ignoring it grants nothing that the line would deny.
import { digest } from "../io/hash.ts";
import { bytesOf } from "../resp/byte-text.ts";
import { FatalConfigError, type Line } from "./lines.ts";

const UNSUPPORTED = "ACL users are not supported";

/** The ACL rules that an unrestricted default user must have. */
type Permission = "on" | "~*" | "&*" | "+@all";

const GRANTS: ReadonlyMap<string, Permission> = new Map([
  ["on", "on"],
  ["~*", "~*"],
  ["%rw~*", "~*"],
  ["allkeys", "~*"],
  ["&*", "&*"],
  ["allchannels", "&*"],
  ["+@all", "+@all"],
  ["allcommands", "+@all"],
]);

const REVOKES: ReadonlyMap<string, Permission> = new Map([
  ["off", "on"],
  ["resetkeys", "~*"],
  ["resetchannels", "&*"],
  ["-@all", "+@all"],
  ["nocommands", "+@all"],
]);

/**
 * Rules that restrict nothing. slotmesh validates every RESTORE payload, and `alldbs` is Valkey's default.
 */
const NEUTRAL: ReadonlySet<string> = new Set(["sanitize-payload", "skip-sanitize-payload", "alldbs"]);

export interface DefaultUser {
  readonly line: Line;
  /** SHA-256 of each accepted password, in hex. Empty for `nopass`. */
  readonly passwordHashes: ReadonlySet<string>;
  /** True if the line has no rule for channels, so that `acl-pubsub-default` decides. */
  readonly usesDefaultChannels: boolean;
}

export const passwordHash = (password: string): string => digest("sha256", bytesOf(password));

/** Parses a `user` line. Throws FatalConfigError if it adds a user or restricts the default user. */
export function readDefaultUser(line: Line): DefaultUser {
  const refusal = (reason: string): FatalConfigError =>
    FatalConfigError.at(line, `${UNSUPPORTED}: ${reason}`);
  const [, name, ...rules] = line.words;
  if (name !== "default") throw refusal("only the default user exists; set its password with requirepass");
  const granted = new Map<Permission, boolean>();
  const passwordHashes = new Set<string>();
  let needsPassword = true;
  for (const rule of rules) {
    const keyword = rule.toLowerCase();
    const permission = GRANTS.get(keyword) ?? REVOKES.get(keyword);
    if (permission !== undefined) granted.set(permission, GRANTS.has(keyword));
    else if (/^(>|#[0-9a-f]{64}$)/.test(keyword)) {
      passwordHashes.add(rule.startsWith(">") ? passwordHash(rule.slice(1)) : keyword.slice(1));
      needsPassword = true;
    } else if (["nopass", "resetpass", "reset"].includes(keyword)) {
      passwordHashes.clear();
      needsPassword = keyword !== "nopass";
      if (keyword === "reset") granted.clear();
    } else if (!NEUTRAL.has(keyword))
      throw refusal("the default user cannot be restricted to some commands, keys, channels or databases");
  }
  const usesDefaultChannels = !granted.has("&*");
  if (usesDefaultChannels) granted.set("&*", true);
  const missing = [...new Set(GRANTS.values())].filter((permission) => granted.get(permission) !== true);
  if (missing.length > 0)
    throw refusal(`the default user cannot be restricted, and this line lacks '${missing.join(" ")}'`);
  if (needsPassword && passwordHashes.size === 0)
    throw refusal("the default user cannot be locked out, and this line has neither a password nor 'nopass'");
  return { line, passwordHashes, usesDefaultChannels };
}

export interface AccessSettings {
  /** The final value of `requirepass`. */
  readonly password: string;
  /** Every value that a `requirepass` line has set, including those that later lines override. */
  readonly loadedPasswords: readonly string[];
  readonly allowsChannelsByDefault: boolean;
}

/** Checks a `user` line against the final configuration. Returns an error message on conflict. */
export function defaultUserConflict(user: DefaultUser, settings: AccessSettings): string | undefined {
  const { line, passwordHashes, usesDefaultChannels } = user;
  const subject = `${UNSUPPORTED}: the 'user default' line (${line.place ?? line.where})`;
  if (usesDefaultChannels && !settings.allowsChannelsByDefault)
    return `${subject} denies all Pub/Sub channels; add '&*' to allow them`;
  if (passwordHashes.size === 0) return undefined;
  // A line that repeats a requirepass line is overridden with that line, but never by an empty password.
  const isRepetition = settings.loadedPasswords.some((each) => passwordHashes.has(passwordHash(each)));
  if (isRepetition && settings.password !== "") return undefined;
  return `${subject} requires a password that requirepass does not set; set it with requirepass and remove the line`;
}
