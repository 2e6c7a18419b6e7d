// The health of a cluster that has lost one node for ever. The other nodes still know that node.
import { type Cluster, listingProblem, viewOf } from "../cluster.ts";
import { fieldsOf, type Server } from "../server.ts";

export class Survivors {
  #missing: Server | undefined;

  constructor(private readonly cluster: Cluster) {}

  get isComplete(): boolean {
    return this.#missing === undefined;
  }

  /** Takes the server out of `cluster.shards`, so that no further check uses it. No node forgets it. */
  giveUp(server: Server): void {
    const shard = this.cluster.shardOf(server);
    this.cluster.sim.note(`* ${server.name} never returns`);
    shard.splice(shard.indexOf(server), 1);
    this.#missing = server;
  }

  /** Like `Cluster.agreementProblem`. The missing node may have any flags and role, but no slots. */
  async agreementProblem(): Promise<string | undefined> {
    const missing = this.#missing;
    if (missing === undefined) return this.cluster.agreementProblem();
    const { servers } = this.cluster;
    let expected: string | undefined;
    for (const server of servers) {
      const state = fieldsOf(await server.call("CLUSTER", "INFO"))["cluster_state"];
      if (state !== "ok") return `without ${missing.name}, the cluster state of ${server.name} is ${state}`;
      const lines = (await viewOf(server))
        .filter(({ id, ranges }) => id !== missing.id || ranges.length > 0)
        .map(({ id, flags, masterId, ranges }) =>
          [id, flags.filter((flag) => flag !== "myself"), masterId, ranges].join(" "),
        );
      const text = lines.toSorted().join("\n");
      if (lines.length !== servers.length || /\bfail|handshake|noaddr/.test(text))
        return `without ${missing.name}, ${server.name} reports:\n${text}`;
      if (text !== (expected ??= text))
        return `${server.name} disagrees with ${servers[0]!.name}:\n${text}\n\n${expected}`;
    }
    return undefined;
  }

  /** Like `Cluster.healthProblem`. */
  async healthProblem(): Promise<string | undefined> {
    let problem = await this.agreementProblem();
    for (const shard of this.cluster.shards)
      problem ??= (await this.cluster.replicationProblem(shard)) ?? listingProblem(shard);
    return problem;
  }
}
