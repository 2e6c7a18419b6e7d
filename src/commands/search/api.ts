// The interface through which command handlers use the search indexes. All texts are byte strings.
import type { Reply } from "../../resp/reply.ts";
import type { Client } from "../context.ts";

/** Replies, blocks the client until it can reply, or throws a ReplyError. `words` start with the index's name. */
type Request = (client: Client, words: readonly string[], reply: Reply) => void;

export interface Search {
  readonly create: Request;
  readonly drop: Request;
  readonly info: Request;
  readonly search: Request;
  /** REPLCONF SEARCH, the request of another node of the cluster. `words` are its arguments. */
  readonly serve: Request;
  names(): string[];
}
