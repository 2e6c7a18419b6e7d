// Answers the requests of coordinators for this node's time series, its own requests included.
import type { Users } from "../../acl/users.ts";
import { emptyBitmap, isEmptyBitmap } from "../../base/slot-bitmap.ts";
import { unavailable } from "../../catalog/messages.ts";
import { coveredSlots } from "../../cluster/shard-queries/shard-slots.ts";
import { allowsRow } from "../../commands/permissions.ts";
import { findMatches } from "../../commands/series/matches.ts";
import { parseSelection } from "../../commands/series/selection.ts";
import type { CommandTable } from "../../commands/table.ts";
import type { Memory } from "../../engine/memory.ts";
import { ReplyError } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import type { Response } from "../../search/cluster/messages.ts";
import type { Cluster } from "../cluster/cluster.ts";
import type { ClientConnection } from "../connections/client.ts";
import type { Clients } from "../connections/clients.ts";
import type { SlotReport } from "../peers/slot-report.ts";
import type { BlockedClients } from "../pubsub/blocked-clients.ts";
import { checkPeer, userOf } from "../search/cluster/access.ts";
import { writeResponse } from "../search/cluster/peer-requests.ts";
import { replyWhenDone } from "../search/deferred-reply.ts";
import type { ExecutionFrame } from "../writes/frame.ts";
import type { Jobs } from "./jobs.ts";
import { parseRequest, type SeriesRequest, wordsOfMatches } from "./messages.ts";

const REMEDY = "use COUNT, a shorter range, larger buckets or a narrower filter";

interface ShardParts {
  readonly blockedClients: BlockedClients;
  readonly clients: Clients;
  readonly cluster: Cluster;
  /** The commands under their original names. */
  readonly commands: CommandTable;
  readonly frame: ExecutionFrame;
  readonly jobs: Jobs;
  readonly memory: Memory;
  readonly report: SlotReport;
  readonly scripting: { readonly busy: ReplyError | undefined };
  readonly table: CommandTable;
  readonly users: Users;
}

export class SeriesShard {
  constructor(private readonly parts: ShardParts) {}

  /** Serves REPLCONF SERIES. */
  serve(client: ClientConnection, words: readonly string[], reply: Reply): void {
    const { blockedClients, clients, cluster, table } = this.parts;
    checkPeer(table, client, "SERIES");
    const { to, request } = parseRequest(words);
    if (to !== cluster.id)
      return writeResponse(reply, unavailable("has been replaced by another node at its address"), REMEDY);
    clients.requireAcksFor(client); // the response may reveal writes that the replicas lack
    replyWhenDone(blockedClients, client, reply, (done) =>
      this.handle(request, (response) => done((later) => writeResponse(later, response, REMEDY))),
    );
  }

  /** Calls `respond` once, perhaps before it returns. Returns a function that abandons the request. */
  handle(request: SeriesRequest, respond: (response: Response) => void): (() => void) | void {
    const { cluster, commands, frame, jobs, memory, report, scripting, users } = this.parts;
    if (scripting.busy !== undefined) return respond(unavailable("is running a script"));
    // A frame first detects a stall, after which this node may have been replaced.
    return frame.run(() => {
      if (!cluster.isMaster) return respond(unavailable("is not a master"));
      const cause = report.obstacle;
      const covered =
        cause === undefined ? coveredSlots(cluster.state, request.slots) : { slots: emptyBitmap(), cause };
      const answer = report.begin(covered);
      if (isEmptyBitmap(covered.slots)) return respond(answer([]));
      const { command, words } = request;
      memory.database = 0;
      return jobs.start(
        (reading) => {
          const [user, row] = [userOf(users, request.user, cluster.id), commands.named(command)!];
          // The coordinator has checked only its own rules for the user.
          if (!user.rules.selectors.some((each) => each.allowsDatabase(0) && allowsRow(each, row)))
            throw new ReplyError(`NOPERM the user may not run '${command}' on node ${cluster.id}`);
          const scope = { user, database: 0, slots: covered.slots };
          return findMatches(reading, row, parseSelection(command, words), scope);
        },
        (result) =>
          respond(
            result instanceof ReplyError
              ? { type: "failed", text: result.message }
              : answer(wordsOfMatches(result)),
          ),
      );
    });
  }
}
