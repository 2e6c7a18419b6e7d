// Reads the flags that specify how to connect to a running cluster.
import { parseAddress } from "../../admin/live-cluster.ts";
import { OperatorError } from "../../admin/operator-error.ts";
import type { Target } from "../../client/resp-client.ts";
import { environment } from "../../io/process.ts";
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
