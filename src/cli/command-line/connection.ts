// Reads the flags that specify how to connect to a running cluster.
import { LiveCluster, NodeReplyError, parseAddress } from "../../admin/live-cluster.ts";
import { OperatorError } from "../../admin/operator-error.ts";
import type { Target } from "../../client/resp-client.ts";
import { environment, printWarning } from "../../io/process.ts";
import { TlsContext } from "../../io/tls/context.ts";
import { TlsSettingError } from "../../io/tls/settings.ts";
import { bytesOf, fromUnicode, toUnicode } from "../../resp/byte-text.ts";
import type { Flags } from "./flags.ts";

/** The flag of each TLS setting. */
const FILE_FLAGS: Readonly<Record<string, string>> = {
  caCertFile: "cacert",
  caCertDir: "cacertdir",
  certFile: "cert",
  keyFile: "key",
};

/**
 * Returns the first node's address and credentials. Throws an OperatorError if a flag is invalid.
 * @param address a positional `host:port`, which overrides the flags
 */
export function readEntry(flags: Flags, address = flags.value("port") ?? "8001"): Target {
  const username = flags.text("user");
  const password = flags.value("pass") ?? fromUnicode(environment("REDISCLI_AUTH"));
  return {
    ...parseAddress(toUnicode(address), flags.text("host") ?? "127.0.0.1"),
    username,
    // A `nopass` user also needs AUTH, or the connection would use the default user.
    password: password === "" && username === undefined ? undefined : bytesOf(password),
    tls: readTls(flags),
    tlsServerName: flags.text("sni"),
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

function readTls(flags: Flags): TlsContext | undefined {
  if (!flags.has("tls")) {
    const unused = [...Object.values(FILE_FLAGS), "sni"].find((flag) => flags.has(flag));
    if (unused !== undefined) throw new OperatorError(`--${unused} needs --tls`);
    return undefined;
  }
  if (flags.has("cert") !== flags.has("key"))
    throw new OperatorError("--cert and --key must be used together");
  try {
    return new TlsContext(
      Object.fromEntries(Object.entries(FILE_FLAGS).map(([key, flag]) => [key, flags.text(flag)])),
    );
  } catch (error) {
    if (!(error instanceof TlsSettingError)) throw error;
    throw new OperatorError(`--${FILE_FLAGS[error.key] ?? "key"}: ${error.reason}`);
  }
}
