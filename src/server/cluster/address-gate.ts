// Postpones or refuses requests for data during the address check of a new solo node (cluster/address-check.ts).
import { flagBit } from "../../commands/flags.ts";
import type { CommandTable } from "../../commands/table.ts";
import { ReplyError } from "../../resp/errors.ts";
import { type Gates, NEEDS_OWN_ADDRESS, POSTPONE } from "../base/gates.ts";
import type { ClientConnection } from "../connections/client.ts";
import { PostponedClients } from "../connections/postponed-clients.ts";
import type { RouteRejection } from "../execution/router.ts";
import type { Cluster } from "./cluster.ts";

const DATA_FLAGS = flagBit.write | flagBit.readonly | flagBit.may_replicate | flagBit.pubsub;

const CAUSE = "This node has the address of a cluster member, but not its files. See the server log";
const CONFLICT = new ReplyError(`CLUSTERDOWN ${CAUSE}`);
/** After most other errors, a Redis replica discards its replication offset. */
const CONFLICT_FOR_REPLICA = new ReplyError(`NOMASTERLINK ${CAUSE}`);

export class AddressGate {
  readonly #waiting = new PostponedClients();

  constructor(
    private readonly cluster: Cluster,
    private readonly gates: Gates,
    private readonly table: CommandTable,
  ) {
    cluster.routesChanged.on(() => this.#update());
    this.#update();
  }

  /** Called for each request while the gate is closed. */
  check(id: number, client: ClientConnection): RouteRejection | undefined {
    const refusal = this.#refusalOf(id);
    if (refusal === undefined || client.isMaster) return undefined;
    const phase = this.cluster.state.addressCheck?.phase;
    if (phase === "conflict") return refusal;
    if (phase === "waiting") {
      this.#waiting.add(client);
      return POSTPONE;
    }
    this.cluster.bus.feed({ type: "used" });
    this.#update();
    return undefined;
  }

  #update(): void {
    this.gates.set(NEEDS_OWN_ADDRESS, this.cluster.state.addressCheck !== undefined);
    this.#waiting.retryAll();
  }

  /** Returns the command's error in a conflict, or undefined if the command always runs. */
  #refusalOf(id: number): ReplyError | undefined {
    const { fullName, command } = this.table.rows[id]!;
    // Tools send these to a node before they add it to a cluster.
    if (fullName === "dbsize" || fullName === "function|load" || fullName === "function|restore")
      return undefined;
    if (fullName === "psync" || fullName === "sync") return CONFLICT_FOR_REPLICA;
    // After an error, a cluster client asks the next node. It would adopt an empty slot map.
    if (fullName === "cluster|slots" || fullName === "cluster|shards") return CONFLICT;
    return (this.table.flags[id]! & DATA_FLAGS) !== 0 || command.runs !== undefined ? CONFLICT : undefined;
  }
}
