// The interface between a client's connection and the routing of its requests.
import type { Row } from "../../commands/table.ts";
import type { QueuedRequest } from "./transaction.ts";

/** Runs a client's requests on the shards, and owns the state that they leave there. */
export interface Session {
  /** True from WATCH until EXEC, DISCARD or UNWATCH. */
  readonly isWatching: boolean;
  /** Handles the current request, which the user may send. Either reserves one reply, postpones or throws a ReplyError. */
  handle(row: Row): void;
  /** Postpones the current request if a reply of the proxy itself could overtake a push. Returns true if it did. */
  postponeLocalReply?(): boolean;
  /** Handles EXEC, and ends the watch. */
  execute(queue: readonly QueuedRequest[]): void;
  unwatch(): void;
  /** Closes the dedicated connections that have no state. Called when the client selects another database. */
  leave?(): void;
  /** Ends the watch, the subscriptions and tracking. Called at RESET, and when the client disconnects. */
  release(): void;
}
