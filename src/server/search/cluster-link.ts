// The interface through which the search commands of one node reach the whole cluster.
import type { SlotBitmap } from "../../cluster/bus/message.ts";
import type { Reply } from "../../resp/reply.ts";
import type { IndexDefinition } from "../../search/definition/model.ts";
import type { ClientConnection } from "../connections/client.ts";

/**
 * Returns true if it has replied or blocked the client, and false if this node must act alone. May throw a
 * ReplyError. `words` start with the name of the index, which this node may lack.
 */
type Request = (client: ClientConnection, words: readonly string[], reply: Reply) => boolean;

export interface ClusterSearch {
  readonly create: Request;
  readonly drop: Request;
  readonly info: Request;
  readonly search: Request;
  /** Called on a master for a TEMPORARY index that is idle. Returns false if this node must drop it alone. */
  expire(definition: IndexDefinition): boolean;
  /** Called before a flush of database 0 removes the definitions from this node's catalog. */
  beforeFlush(): void;
  /** The slots whose documents count when this node acts alone. Undefined: all slots. */
  readonly servedSlots: SlotBitmap | undefined;
}
