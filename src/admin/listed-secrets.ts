// Valkey misreads the internal secret of a Redis 8 node as that node's address. CLUSTER NODES then shows its 40 hex
// digits, followed by arbitrary bytes of Valkey's memory. The secret must reach neither a terminal nor a DNS server.
import { ignoreNodeFailure } from "../client/errors.ts";
import type { Requester } from "../client/info.ts";
import { nodeFieldIn } from "../client/replies.ts";

const ID_LENGTH = 40;
/** Ends too early if the arbitrary bytes contain an address. */
const SECRET_AS_ADDRESS = /(?<=^[0-9a-f]{40} )[0-9a-f]{40}.*?(?=:\d+@\d+)/gms;
/** Any heartbeat can change the bytes between two requests. */
const MAX_ATTEMPTS = 5;

export const listsSecret = (clusterNodes: string): boolean => clusterNodes.search(SECRET_AS_ADDRESS) >= 0;

/**
 * Returns the reply to CLUSTER NODES, with an empty IP address in place of each secret. The bytes after a secret can
 * be whole lines of an earlier reply or of nodes.conf, so only CLUSTER SHARDS shows reliably where they end.
 */
export async function readClusterNodes(node: Requester): Promise<string> {
  const read = async (): Promise<string> => String(await node.ask("CLUSTER", "NODES"));
  const first = await read();
  if (!listsSecret(first)) return first;
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
    const [text, shards] = await Promise.all([
      read(),
      node.ask("CLUSTER", "SHARDS").catch(ignoreNodeFailure),
    ]);
    if (!Array.isArray(shards)) break;
    const cleaned = withoutSecrets(text, nodeFieldIn(shards, "ip"));
    if (cleaned !== undefined) return cleaned;
  }
  return first.replace(SECRET_AS_ADDRESS, "");
}

/** Returns undefined if the text does not match `ips`. */
function withoutSecrets(text: string, ips: ReadonlyMap<string, string>): string | undefined {
  let [cleaned, rest] = ["", text];
  for (let at; (at = rest.search(SECRET_AS_ADDRESS)) >= 0;) {
    const ip = ips.get(rest.slice(at - 1 - ID_LENGTH, at - 1));
    if (ip === undefined || !rest.startsWith(`${ip}:`, at)) return undefined;
    cleaned += rest.slice(0, at);
    rest = rest.slice(at + ip.length);
  }
  return cleaned + rest;
}
