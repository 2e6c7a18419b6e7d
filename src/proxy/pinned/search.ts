// Search commands on a pinned database. The owner can block them for seconds: while it builds an index, deletes
// documents, or asks other shards for an index of database 0. They therefore use the client's own connection.
import type { Row } from "../../commands/table.ts";
import { ROLE_CHANGED } from "../../resp/errors.ts";
import { DATABASE_LEAVING } from "../../search/results/errors.ts";
import { PinnedRequest, PLAIN_COMMANDS } from "./request.ts";
import type { PinnedRoute } from "./session.ts";

/** A query that a demotion or a move has interrupted can run again on the new owner. */
class QueryRequest extends PinnedRequest {
  protected override rejectionIn(error: string): string | undefined {
    const isInterrupted = error === ROLE_CHANGED.message || error === DATABASE_LEAVING.message;
    return isInterrupted ? error : super.rejectionIn(error);
  }
}

export function searchRouteOf({ command, fullName }: Row): PinnedRoute {
  const plan = PLAIN_COMMANDS[command.flags.includes("write") ? "write" : "read"];
  // A cursor may have advanced.
  const Request = plan.access === "read" && fullName !== "ft.cursor" ? QueryRequest : PinnedRequest;
  return {
    plan,
    handle(session) {
      const { client, owner, queue } = session;
      owner.checkSocketLimit();
      const request = new Request(queue, client.replies.reserve(), plan, client.request());
      request.needsOwnLink = true;
      session.submit(request);
    },
  };
}
