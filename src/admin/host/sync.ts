// Checks whether a host's nodes are in sync, which is the main condition of its readiness.
import type { Address } from "../../client/address.ts";
import { isErrorReply } from "../../client/command-link.ts";
import type { Ask } from "../../client/link-pool.ts";
import { reasonOf } from "../../io/reason.ts";
import { infoFields } from "../../resp/info-fields.ts";

/** A replica that is further behind would prolong the write pause of a failover. */
const MAX_LAG_BYTES = 1 << 20;

type Info = ReadonlyMap<string, string>;

export const readReplication = async (ask: Ask, node: Address): Promise<Info> =>
  infoFields(String(await ask(node, "INFO", "replication")));

/** Rejects if the replica or its master does not answer. */
export async function hasCaughtUp(ask: Ask, replica: Address): Promise<boolean> {
  const before = await readReplication(ask, replica);
  if (before.get("master_link_status") !== "up") return false;
  const master = { host: before.get("master_host")!, port: Number(before.get("master_port")) };
  const target = Number((await readReplication(ask, master)).get("master_repl_offset"));
  return Number((await readReplication(ask, replica)).get("slave_repl_offset")) + MAX_LAG_BYTES >= target;
}

export class SyncCheck {
  /** The replicas that have caught up since their link came up. Later lag under load does not count. */
  readonly #caughtUpPorts = new Set<number>();

  constructor(private readonly ask: Ask) {}

  /** Returns the reason why the first of the nodes is not in sync, or undefined if all are. */
  async findProblem(nodes: readonly Address[]): Promise<string | undefined> {
    const problems = await Promise.all(
      nodes.map(async (node) => {
        const problem = await this.#check(node).catch(describeFailure);
        if (problem !== undefined) this.#caughtUpPorts.delete(node.port);
        return problem && `node ${node.port} ${problem}`;
      }),
    );
    return problems.find((problem) => problem !== undefined);
  }

  async #check(node: Address): Promise<string | undefined> {
    const { ask } = this;
    const [cluster, replication] = await Promise.all([
      ask(node, "CLUSTER", "INFO"),
      readReplication(ask, node),
    ]);
    if (infoFields(String(cluster)).get("cluster_state") !== "ok") return "reports that the cluster is down";
    if (replication.get("role") === "master") return undefined;
    if (replication.get("master_link_status") !== "up") {
      const error = replication.get("master_sync_error");
      return error === undefined
        ? "is not in sync with its master; see its log"
        : `cannot sync with its master: ${error}`;
    }
    if (!this.#caughtUpPorts.has(node.port) && !(await hasCaughtUp(ask, node).catch(() => false)))
      return "is catching up with its master";
    this.#caughtUpPorts.add(node.port);
    return undefined;
  }
}

const describeFailure = (error: unknown): string =>
  isErrorReply(error, "LOADING ") ? "is loading its data" : `does not answer: ${reasonOf(error)}`;
