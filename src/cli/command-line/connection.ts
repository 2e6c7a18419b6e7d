// Reads the flags and the profile that specify how to connect to a running cluster.
import { LiveCluster, parseAddress } from "../../admin/live-cluster.ts";
import { bytesOf, toUnicode } from "../../base/byte-text.ts";
import type { Address } from "../../client/address.ts";
import { NodeReplyError, OperatorError } from "../../client/errors.ts";
import type { Target } from "../../client/resp-client.ts";
import { environment, environmentBytes, printWarning } from "../../io/process.ts";
import { TlsContext } from "../../io/tls/context.ts";
import { TlsSettingError } from "../../io/tls/settings.ts";
import { chooseEntry } from "./entry-choice.ts";
import type { Flags } from "./flags.ts";
import { type Profile, profileOf, requireListed } from "./profile.ts";
import { isUrl, parseServerUrl, type ServerUrl } from "./server-url.ts";

/** The flag of each TLS setting. */
const FILE_FLAGS: Readonly<Record<string, string>> = {
  caCertFile: "cacert",
  caCertDir: "cacertdir",
  certFile: "cert",
  keyFile: "key",
};

/** A command with two deployments has a second set of flags, such as `--source-user`. */
type Prefix = "" | "source-";

/**
 * Returns the first node's address and credentials. Of a profile's hosts, chooses one that works. Rejects with an
 * OperatorError if a flag or the profile is invalid.
 * @param address a positional `host:port`, which overrides the flags
 */
export const readEntry = async (flags: Flags, address?: string): Promise<Target> =>
  await chooseEntry(readEntries(flags, address));

/** Like `readEntry`, but opens no connection, and returns all of a profile's hosts. */
export function readEntries(flags: Flags, address = flags.value("port")): readonly [Target, ...Target[]] {
  const profile = profileOf(flags);
  const listed = profile?.addresses ?? [];
  const host = flags.text("host");
  const usualPort = (listed.find((each) => each.host === host) ?? listed[0])?.port ?? 8001;
  const [first = parseAddress(toUnicode(address ?? String(usualPort)), host ?? "127.0.0.1"), ...others] =
    address === undefined && host === undefined ? listed : [];
  const login = readLogin(flags, "", first, profile);
  const targetOf = (each: Address): Target => ({ ...each, ...login });
  return [targetOf(first), ...others.map(targetOf)];
}

/**
 * Like `readEntry`, but also accepts a `redis://` or `rediss://` URL, whose credentials override the flags.
 * @param prefix "source-" reads only the source's flags, so that the target's password never reaches the source
 * @param usesProfile false if the server may belong to another deployment than the profile
 */
export function readServer(flags: Flags, address: string, prefix: Prefix = "", usesProfile = true): Target {
  // `redis://word@host` names the user if the flags supply only the password.
  const lacksUser = readPassword(flags, prefix) !== "" && !flags.has(`${prefix}user`);
  const url = isUrl(address) ? parseServerUrl(address, lacksUser ? "username" : "password") : undefined;
  const { host, port } = url ?? parseAddress(toUnicode(address), "127.0.0.1");
  const tlsAdvice = url && tlsAdviceFor(url, flags.has(`${prefix}tls`));
  const profile = usesProfile && prefix === "" ? profileOf(flags) : undefined;
  // The password of a profile with TLS must not travel in clear text.
  const isDowngrade = url?.isTls === false && !flags.has("tls") && profile?.isTls === true;
  const login = readLogin(flags, prefix, { host, port }, isDowngrade ? undefined : profile, url);
  return { host, port, ...login, ...(tlsAdvice && { tlsAdvice }), ...(prefix ? { role: "source" } : {}) };
}

function tlsAdviceFor({ isTls }: ServerUrl, hasFlag: boolean): string | undefined {
  if (hasFlag) return isTls ? "use redis:// and omit --tls" : undefined;
  return isTls ? "use redis:// instead of rediss://" : "use rediss:// instead of redis://";
}

/** Returns true if any flag or environment variable configures the connection to the source. */
export const hasSourceLogin = (flags: Flags): boolean =>
  environment(PASSWORD_VARIABLES["source-"]) !== "" ||
  ["user", "pass", "tls", "sni", ...Object.values(FILE_FLAGS)].some((flag) => flags.has(`source-${flag}`));

const PASSWORD_VARIABLES = { "": "REDISCLI_AUTH", "source-": "SLOTMESH_SOURCE_AUTH" } as const;

const readPassword = (flags: Flags, prefix: Prefix): string =>
  flags.value(`${prefix}pass`) ?? environmentBytes(PASSWORD_VARIABLES[prefix]);

/** A URL overrides the flags, which override the profile, whose password overrides the environment's. */
function readLogin(
  flags: Flags,
  prefix: Prefix,
  address: Address,
  profile?: Profile,
  url?: ServerUrl,
): Omit<Target, "host" | "port"> {
  const hasOwnPassword = url?.password !== undefined || flags.has(`${prefix}pass`);
  const profileUser = profile?.settings.get("user");
  const username = url?.username ?? flags.text(`${prefix}user`) ?? (url?.password ? undefined : profileUser);
  const isProfileUser = (username ?? "default") === (profileUser ?? "default");
  const profilePassword = isProfileUser && !hasOwnPassword ? profile?.password() : undefined;
  if (profilePassword !== undefined) requireListed(profile!, address);
  const password = url?.password ?? profilePassword ?? readPassword(flags, prefix);
  return {
    username,
    // A `nopass` user also needs AUTH, or the connection would use the default user.
    password: password === "" && username === undefined ? undefined : bytesOf(password),
    tls: readTls(flags, prefix, profile, url?.isTls),
    tlsServerName: flags.text(`${prefix}sni`) ?? profile?.settings.get("sni"),
    ...(profile && profilePassword !== undefined && { profile: profile.name }),
    ...(profile?.isTls && { tlsAdvice: `do not use the profile ${profile.name}` }),
  };
}

/**
 * Connects to the cluster. If `--user` is given without a password and is rejected, uses the default user, as
 * redis-cli does. A script can then pass `--user` to clusters with and without authentication.
 */
export async function connectCluster(entry: Target, replyTimeoutMs?: number): Promise<LiveCluster> {
  try {
    return await LiveCluster.connect(entry, replyTimeoutMs);
  } catch (error) {
    const isRejected = error instanceof NodeReplyError && error.reply.startsWith("WRONGPASS");
    const isPasswordEmpty = entry.password instanceof Uint8Array && entry.password.length === 0;
    if (!isRejected || !isPasswordEmpty) throw error;
    const anonymous = { ...entry, username: undefined, password: undefined };
    const cluster = await LiveCluster.connect(anonymous, replyTimeoutMs).catch(() => Promise.reject(error));
    printWarning(`--user ${entry.username} is ignored, because no password is given`);
    return cluster;
  }
}

/** @param isImplied true if a `rediss://` URL has enabled TLS */
function readTls(flags: Flags, prefix: Prefix, profile?: Profile, isImplied = false): TlsContext | undefined {
  if (!isImplied && !profile?.isTls && !flags.has(`${prefix}tls`)) {
    const unused = [...Object.values(FILE_FLAGS), "sni"].find((flag) => flags.has(prefix + flag));
    if (unused !== undefined) throw new OperatorError(`--${prefix}${unused} needs --${prefix}tls`);
    return undefined;
  }
  const fileOf = (flag: string): string | undefined =>
    flags.text(prefix + flag) ?? profile?.settings.get(flag);
  if ((fileOf("cert") === undefined) !== (fileOf("key") === undefined))
    throw new OperatorError(`--${prefix}cert and --${prefix}key must be used together`);
  try {
    return new TlsContext(
      Object.fromEntries(Object.entries(FILE_FLAGS).map(([key, flag]) => [key, fileOf(flag)])),
    );
  } catch (error) {
    if (!(error instanceof TlsSettingError)) throw error;
    const flag = FILE_FLAGS[error.key] ?? "key";
    const origin = profile?.settings.has(flag) && !flags.has(flag) ? `${profile.name}: ` : `--${prefix}`;
    throw new OperatorError(`${origin}${flag}: ${error.reason}`);
  }
}
