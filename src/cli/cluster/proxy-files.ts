// Writes the configuration for `--proxy-port`. The proxy has the users and the certificates of the nodes,
// and reloads its files when they change.
import { stringify } from "yaml";
import { fromUnicode } from "../../base/byte-text.ts";
import type { Address } from "../../client/address.ts";
import type { LinkPool } from "../../client/link-pool.ts";
import { absolute } from "../../io/disk.ts";
import { updatePrivateFile } from "../../io/files/private-file.ts";
import { CLUSTER_POOL_NAME, clusterPoolFields, type ProxySource } from "../../proxy/config/cluster-pool.ts";

export const proxyFileIn = (dir: string): string => absolute("proxy.yml", dir);

/** Rejects if no node lists its users. Writes a file only if it has changed. */
export async function writeProxyFiles(dir: string, pool: LinkPool, source: ProxySource): Promise<void> {
  const aclFile = absolute("proxy.acl", dir);
  updatePrivateFile(aclFile, `${await listUsers(pool, source.nodes)}\n`);
  const fields = { ...clusterPoolFields(source, source.config.flag("tls-cluster")), acl_file: aclFile };
  const text = stringify(
    { [CLUSTER_POOL_NAME]: fields },
    { customTags: ["binary"], aliasDuplicateObjects: false },
  );
  updatePrivateFile(proxyFileIn(dir), fromUnicode(text));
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
