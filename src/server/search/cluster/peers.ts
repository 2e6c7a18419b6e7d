// The connections that carry the messages of search.
import type { Failure } from "../../../catalog/messages.ts";
import type { ClusterNode } from "../../../cluster/node.ts";
import { MALFORMED } from "../../../cluster/shard-queries/word-reader.ts";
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
    text: "does not support search across a cluster: every master must be a slotmesh node of a release that has it",
  },
  denied,
};

export const OLDER_RELEASE: Failure = {
  type: "refused",
  text: "runs an earlier release of slotmesh, which lacks this command or option: upgrade every master",
};

/** Release 0.2.0 takes a request that it does not know for a malformed one. */
export const isUnknownOperation = (response: Response): boolean =>
  response.type === "unavailable" && response.text.endsWith(MALFORMED.message);

/** The coordinator has parsed the same words, so a shard that refuses a feature is older. */
export const isUnknownOption = (response: Response): boolean =>
  response.type === "failed" && /^ERR .* is not supported in FT\.[A-Z]+$/.test(response.text);

/** A deletion blocks its connection until it has ended, which would delay every search. */
export const isDeletion = (request: Request): boolean =>
  request.type === "query" && request.operation === "delete";

/** Throws the client's error if a response ends its request. The refusal of a master without slots does not. */
export function throwIfFinal(master: ClusterNode, response: Response): void {
  if (response.type === "failed") throw new ReplyError(response.text);
  if (response.type === "refused" && master.slotCount > 0)
    throw new ReplyError(`ERR ${labelOf(master)} ${response.text}`);
}
