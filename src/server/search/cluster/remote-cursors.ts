// Passes FT.CURSOR to the node that has the cursor, because a cluster client or the proxy may send it to any node.
import type { User, Users } from "../../../acl/users.ts";
import type { ClusterNode } from "../../../cluster/node.ts";
import { WordReader } from "../../../cluster/shard-queries/word-reader.ts";
import type { ClusterState } from "../../../cluster/state.ts";
import { ReplyError } from "../../../resp/errors.ts";
import { noSuchCursor, parseCursorRequest } from "../../../search/aggregate/plan/cursor.ts";
import { writeCursorReply } from "../../../search/aggregate/reply.ts";
import { CHUNK } from "../../../search/cluster/tables.ts";
import { labelOf } from "../../peers/peers.ts";
import { RETRY_WINDOW_MS } from "../../peers/retries.ts";
import { type Cursors, mayHaveCursor } from "../cursors.ts";
import { nameOf } from "./access.ts";
import type { Operation } from "./operation.ts";
import type { SearchPeers } from "./peers.ts";

interface RemoteCursorsParts {
  readonly cursors: Cursors;
  readonly peers: SearchPeers;
  readonly state: Readonly<ClusterState>;
  readonly users: Users;
}

/** `words` are the arguments of FT.CURSOR. The methods throw a ReplyError if they are invalid. */
export class RemoteCursors {
  constructor(private readonly parts: RemoteCursorsParts) {}

  isRemote(words: readonly string[]): boolean {
    const { id } = parseCursorRequest(words);
    return !this.parts.cursors.has(id) && this.#candidates(id).length > 0;
  }

  /** Rarely, the IDs of several nodes have the same start. */
  #candidates(id: number): ClusterNode[] {
    const { nodes, myself } = this.parts.state;
    return [...nodes.values()].filter((node) => node !== myself && mayHaveCursor(node.id, id));
  }

  run(operation: Operation, user: User, database: number, words: readonly string[]): void {
    const { peers, users } = this.parts;
    const request = parseCursorRequest(words);
    const nodes = this.#candidates(request.id);
    const message = { type: "cursor", user: nameOf(users, user), database, words } as const;
    peers.askAll(
      nodes,
      () => message,
      RETRY_WINDOW_MS,
      (responses) =>
        operation.continue(() => {
          const found = responses.find((response) => response.type === "chunk");
          if (found !== undefined) {
            const chunk = CHUNK.read(new WordReader(found.result));
            return operation.end((reply) => writeCursorReply(reply, request, chunk));
          }
          const [response] = responses;
          if (response === undefined || !("text" in response)) throw noSuchCursor(request);
          if (response.type === "failed") throw new ReplyError(response.text);
          // Not TRYAGAIN: the node may have advanced the cursor, and a client that retries would then miss rows.
          throw new ReplyError(
            `ERR the cursor is lost, because ${labelOf(nodes[0]!)} ${response.text}: repeat FT.AGGREGATE`,
          );
        }),
    );
  }
}
