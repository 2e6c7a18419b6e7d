// Writes the configuration of a host's proxy. The proxy has the users and the certificates of the host's nodes,
// and reloads its files when they change.
import { stringify } from "yaml";
import type { Login } from "../../admin/users/login.ts";
import { type Address, addressText } from "../../client/address.ts";
import type { LinkPool } from "../../client/link-pool.ts";
import type { Config } from "../../config/config.ts";
import { tlsSettingsOf } from "../../config/tls.ts";
import { absolute } from "../../io/disk.ts";
import { updatePrivateFile } from "../../io/files/private-file.ts";
import { TLS_KEYS, type TlsGroup, tlsSettingName } from "../../proxy/config/tls-names.ts";
import type { TlsSettings } from "../../io/tls/settings.ts";
import { fromUnicode, textOrBytes } from "../../resp/byte-text.ts";

export interface ProxySource {
  readonly listen: Address;
  readonly nodes: readonly Address[];
  /** The configuration of a node. */
  readonly config: Config;
  readonly login: Login;
}

export const proxyFileIn = (dir: string): string => absolute("proxy.yml", dir);

/** Rejects if no node lists its users. Writes a file only if it has changed. */
export async function writeProxyFiles(dir: string, pool: LinkPool, source: ProxySource): Promise<void> {
  const { listen, nodes, config, login } = source;
  const aclFile = absolute("proxy.acl", dir);
  const fields = {
    listen: addressText(listen),
    cluster: nodes.map(addressText),
    fan_out: true,
    compat_version: config.compatVersion,
    acl_file: aclFile,
    ...(login.password !== "" && {
      redis_user: textOrBytes(login.name),
      redis_auth: textOrBytes(login.password),
    }),
    ...(config.flag("tls-cluster") && tlsFieldsOf(config)),
  };
  updatePrivateFile(aclFile, `${await listUsers(pool, nodes)}\n`);
  updatePrivateFile(
    proxyFileIn(dir),
    fromUnicode(stringify({ host: fields }, { customTags: ["binary"], aliasDuplicateObjects: false })),
  );
}

async function listUsers(pool: LinkPool, [node, ...others]: readonly Address[]): Promise<string> {
  try {
    const link = await pool.linkTo(node!);
    return ((await link.askBytes("ACL", "LIST")) as readonly string[]).join("\n");
  } catch (error) {
    if (others.length === 0) throw error;
    return await listUsers(pool, others);
  }
}

function tlsFieldsOf(config: Config): Record<string, string | Uint8Array | boolean> {
  const server = tlsSettingsOf(config);
  const { clientCertFile: certFile, clientKeyFile: keyFile, clientKeyFilePass: keyFilePass } = server;
  const client = certFile ? { ...server, certFile, keyFile, keyFilePass } : server;
  const groupOf = (group: TlsGroup, settings: TlsSettings): [string, string | Uint8Array | boolean][] => [
    [group, true],
    ...TLS_KEYS.filter((key) => settings[key]).map((key): [string, string | Uint8Array] => [
      tlsSettingName(group, key),
      settings[key]!,
    ]),
  ];
  const clientAuth = config.value("tls-auth-clients");
  const usesName = clientAuth !== "no" && config.text("tls-auth-clients-user").toLowerCase() === "cn";
  return Object.fromEntries([
    ...groupOf("tls", server),
    ...groupOf("redis_tls", client),
    ["tls_auth_clients", clientAuth],
    ["tls_auth_clients_user", usesName ? "CN" : "off"],
    ["tls_prefer_server_ciphers", config.flag("tls-prefer-server-ciphers")],
  ]);
}
