// Serves REPLCONF SEARCH: checks the access of a peer's connection, and passes its request to the shard.
import type { CommandTable } from "../../../commands/table.ts";
import type { Reply } from "../../../resp/reply.ts";
import { unavailable } from "../../../catalog/messages.ts";
import {
  type Envelope,
  parseEnvelope,
  type Response,
  responseWords,
} from "../../../search/cluster/messages.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import type { ClientConnection } from "../../connections/client.ts";
import type { Clients } from "../../connections/clients.ts";
import type { BlockedClients } from "../../pubsub/blocked-clients.ts";
import { replyWhenDone } from "../deferred-reply.ts";
import { checkPeer, mayWrite, needsWriteAccess } from "./access.ts";
import { denied } from "./peers.ts";
import type { LocalShard } from "./shard.ts";

/** Below the largest reply that a coordinator reads. */
const MAX_RESPONSE_BYTES = 60 * 2 ** 20;
/** The most that RESP adds to a word. */
const FRAMING_BYTES = 13;

const REMEDY = "use a smaller LIMIT, or fewer fields in RETURN";

interface PeerRequestsParts {
  readonly blockedClients: BlockedClients;
  readonly clients: Clients;
  readonly cluster: Cluster;
  readonly shard: LocalShard;
  readonly table: CommandTable;
}

export class PeerRequests {
  constructor(private readonly parts: PeerRequestsParts) {}

  serve(client: ClientConnection, words: readonly string[], reply: Reply): void {
    const { blockedClients, clients, shard, table } = this.parts;
    checkPeer(table, client, "SEARCH");
    const envelope = parseEnvelope(words);
    const refusal = this.#refusalOf(client, envelope);
    if (refusal !== undefined) return writeResponse(reply, refusal, REMEDY);
    clients.requireAcksFor(client); // the response may reveal writes that the replicas lack
    replyWhenDone(blockedClients, client, reply, (done) =>
      shard.handle(envelope.request, (response) => done((later) => writeResponse(later, response, REMEDY))),
    );
  }

  #refusalOf({ user }: ClientConnection, { from, to, request }: Envelope): Response | undefined {
    const { cluster, table } = this.parts;
    if (to !== cluster.id) return unavailable("has been replaced by another node at its address");
    if (needsWriteAccess(request) && !mayWrite(table, user))
      return denied("the user may not run CLUSTER FLUSHSLOT");
    // After CLUSTER RESET, the former peers know this node until they forget it.
    if (request.type !== "query" && request.type !== "cursor" && !cluster.state.nodes.has(from))
      return unavailable("does not know this node");
    return undefined;
  }
}

/** @param remedy the advice for a client whose result is too large */
export function writeResponse(reply: Reply, response: Response, remedy: string): void {
  let words = responseWords(response);
  if (words.reduce((sum, word) => sum + word.length + FRAMING_BYTES, 0) > MAX_RESPONSE_BYTES) {
    const text = `ERR the results of one shard exceed ${MAX_RESPONSE_BYTES} bytes: ${remedy}`;
    words = responseWords({ type: "failed", text });
  }
  reply.array(words.length);
  for (const word of words) reply.bulkLatin1(word);
}
