// Reads the flags that specify how to connect to a running cluster.
import { LiveCluster, parseAddress } from "../../admin/live-cluster.ts";
import { NodeReplyError, OperatorError } from "../../client/errors.ts";
import type { Target } from "../../client/resp-client.ts";
import { environment, environmentBytes, printWarning } from "../../io/process.ts";
import { TlsContext } from "../../io/tls/context.ts";
import { TlsSettingError } from "../../io/tls/settings.ts";
import { bytesOf, toUnicode } from "../../resp/byte-text.ts";
import type { Flags } from "./flags.ts";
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
 * Returns the first node's address and credentials. Throws an OperatorError if a flag is invalid.
 * @param address a positional `host:port`, which overrides the flags
 */
export function readEntry(flags: Flags, address = flags.value("port") ?? "8001"): Target {
  return { ...parseAddress(toUnicode(address), flags.text("host") ?? "127.0.0.1"), ...readLogin(flags, "") };
}

/**
 * Like `readEntry`, but also accepts a `redis://` or `rediss://` URL, whose credentials override the flags.
 * @param prefix "source-" reads only the source's flags, so that the target's password never reaches the source
 */
export function readServer(flags: Flags, address: string, prefix: Prefix = ""): Target {
  // `redis://word@host` names the user if the flags supply only the password.
  const lacksUser = readPassword(flags, prefix) !== "" && !flags.has(`${prefix}user`);
  const url = isUrl(address) ? parseServerUrl(address, lacksUser ? "username" : "password") : undefined;
  const { host, port } = url ?? parseAddress(toUnicode(address), "127.0.0.1");
  const tlsAdvice = url && tlsAdviceFor(url, flags.has(`${prefix}tls`));
  return { host, port, ...readLogin(flags, prefix, url), tlsAdvice, ...(prefix ? { role: "source" } : {}) };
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

function readLogin(flags: Flags, prefix: Prefix, url?: ServerUrl): Omit<Target, "host" | "port"> {
  const username = url?.username ?? flags.text(`${prefix}user`);
  const password = url?.password ?? readPassword(flags, prefix);
  return {
    username,
    // A `nopass` user also needs AUTH, or the connection would use the default user.
    password: password === "" && username === undefined ? undefined : bytesOf(password),
    tls: readTls(flags, prefix, url?.isTls),
    tlsServerName: flags.text(`${prefix}sni`),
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
function readTls(flags: Flags, prefix: Prefix = "", isImplied = false): TlsContext | undefined {
  if (!isImplied && !flags.has(`${prefix}tls`)) {
    const unused = [...Object.values(FILE_FLAGS), "sni"].find((flag) => flags.has(prefix + flag));
    if (unused !== undefined) throw new OperatorError(`--${prefix}${unused} needs --${prefix}tls`);
    return undefined;
  }
  if (flags.has(`${prefix}cert`) !== flags.has(`${prefix}key`))
    throw new OperatorError(`--${prefix}cert and --${prefix}key must be used together`);
  try {
    return new TlsContext(
      Object.fromEntries(Object.entries(FILE_FLAGS).map(([key, flag]) => [key, flags.text(prefix + flag)])),
    );
  } catch (error) {
    if (!(error instanceof TlsSettingError)) throw error;
    throw new OperatorError(`--${prefix}${FILE_FLAGS[error.key] ?? "key"}: ${error.reason}`);
  }
}
