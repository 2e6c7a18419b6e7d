// Implements CLIENT CAPA REDIRECT: outside cluster mode, a replica answers reads and writes with the address of
// its master. After READONLY, it redirects only writes.
import type { Config } from "../../config/config.ts";
import { ReplyError } from "../../resp/errors.ts";
import { type Gates, NEEDS_MASTER_TO_WRITE, POSTPONE } from "../base/gates.ts";
import type { NodeRole } from "../base/role.ts";
import type { ClientConnection } from "../connections/client.ts";
import type { RouteRejection } from "../execution/router.ts";
import type { BlockedClients } from "../pubsub/blocked-clients.ts";
import type { ReplicationState } from "./state.ts";

interface RedirectParts {
  readonly blockedClients: BlockedClients;
  readonly config: Config;
  readonly gates: Gates;
  readonly role: NodeRole;
  readonly state: ReplicationState;
}

export class Redirects {
  constructor(private readonly parts: RedirectParts) {}

  /** @param needs the gates that the request needs */
  check(needs: number, client: ClientConnection): RouteRejection | undefined {
    if (!this.#isActive || isServedByReplica(needs, client)) return undefined;
    // Until the target of FAILOVER has taken over, it would redirect the client back to this node.
    return this.parts.state.failover === "failover-in-progress" ? POSTPONE : this.#error();
  }

  /** Handles a blocked client of a node that has a new master. Returns false if it cannot be redirected. */
  redirectBlocked(client: ClientConnection): boolean {
    const { blockedClients, gates } = this.parts;
    if (!this.#isActive || !client.followsRedirects || !client.isBlockedOnKeys) return false;
    if (!isServedByReplica(gates.needs[client.lastCommand]!, client))
      blockedClients.unblockWithError(client, this.#error());
    return true;
  }

  get #isActive(): boolean {
    return this.parts.role.isReplica && !this.parts.config.flag("cluster-enabled");
  }

  #error(): ReplyError {
    const { host, port } = this.parts.config.value("replicaof")!;
    return new ReplyError(`REDIRECT ${host}:${port}`);
  }
}

function isServedByReplica(needs: number, client: ClientConnection): boolean {
  return client.readsReplica && (needs & NEEDS_MASTER_TO_WRITE) === 0;
}
