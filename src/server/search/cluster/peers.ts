// The connections that carry the messages of search.
import type { Failure } from "../../../catalog/messages.ts";
import type { ClusterNode } from "../../../cluster/node.ts";
import { ReplyError } from "../../../resp/errors.ts";
import {
  parseResponse,
  type Request,
  requestWords,
  type Response,
} from "../../../search/cluster/messages.ts";
import type { Protocol } from "../../peers/peer-connection.ts";
import { labelOf, type Peers } from "../../peers/peers.ts";

export type SearchPeers = Peers<Request, Response>;

export const denied = (reason: string): Failure => ({
  type: "refused",
  text: `denies access to this node (${reason}): set masterauth, and masteruser if needed, for a user with the rules ~* +replconf +psync +cluster`,
});

export const SEARCH_PROTOCOL: Protocol<Request, Response> = {
  wordsOf: (envelope) => ["SEARCH", ...requestWords(envelope)],
  parse: parseResponse,
  unsupported: {
    type: "refused",
    text: "does not support search across a cluster: every master must be a slotmesh node",
  },
  denied,
};

/** A deletion blocks its connection until it has ended, which would delay every search. */
export const isDeletion = (request: Request): boolean =>
  request.type === "query" && request.operation === "delete";

/** Throws the client's error if a response ends its request. The refusal of a master without slots does not. */
export function throwIfFinal(master: ClusterNode, response: Response): void {
  if (response.type === "failed") throw new ReplyError(response.text);
  if (response.type === "refused" && master.slotCount > 0)
    throw new ReplyError(`ERR ${labelOf(master)} ${response.text}`);
}
