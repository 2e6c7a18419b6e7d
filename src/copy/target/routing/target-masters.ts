// The masters of the target and their links. Distinguishes a new master, to which slots may move during a copy, from
// a promoted replica, which may lack writes that its master has acknowledged.
import { OperatorError } from "../../../client/errors.ts";
import { readInfo, type Requester } from "../../../client/info.ts";
import type { Target } from "../../../client/resp-client.ts";
import { encodeRequest } from "../../../resp/encode.ts";
import { ReplyError } from "../../../resp/errors.ts";
import { fieldsOf } from "../../../resp/reply-reader.ts";
import { isAlive } from "../../../admin/live-cluster.ts";
import { type NodeView, viewOf } from "../../../admin/node-view.ts";
import type { Deployment } from "../../deployment.ts";
import { failoverError, refusalError } from "./errors.ts";
import { type LinkOwner, TargetLink } from "./target-link.ts";

export class TargetMasters {
  /** One link per master. The first links belong to the deployment's shards, in their order. */
  readonly links: TargetLink[] = [];
  /** Called with the link of a master that the deployment did not have, before the link's first write. */
  onJoined: (link: TargetLink) => void = () => {};
  readonly #byAddress = new Map<string, Promise<TargetLink>>();
  readonly #byId = new Map<string, TargetLink>();
  /** Includes the links that are still being identified. */
  readonly #opened = new Set<TargetLink>();
  /** The nodes that were replicas at the start. */
  readonly #replicaIds = new Set<string>();
  /** A promotion changes `master_replid2`, which reveals a failover that a second failover has undone. */
  readonly #histories = new Map<TargetLink, string | undefined>();

  constructor(
    private readonly deployment: Deployment,
    private readonly owner: LinkOwner,
  ) {
    for (const { nodeId, target } of deployment.shards) {
      const link = this.#connect(target);
      this.links.push(link);
      this.#byAddress.set(link.address, Promise.resolve(link));
      if (nodeId !== undefined) this.#byId.set(nodeId, link);
    }
  }

  get opened(): ReadonlySet<TargetLink> {
    return this.#opened;
  }

  /** Records the roles against which `confirm` compares. Call it before the first write. */
  async recordRoles(): Promise<void> {
    await Promise.all(this.links.map(async (link) => this.#histories.set(link, await historyOf(link))));
    if (!this.deployment.isCluster) return;
    const views = await Promise.all(this.links.map(viewThrough));
    // The operator may have confirmed the plan long after the survey.
    for (const [i, { address, nodeId }] of this.deployment.shards.entries())
      if (views[i]!.myself.id !== nodeId)
        throw new OperatorError(
          `${address} is another node than in the plan: check the target with slotmesh status`,
        );
    for (const { id, masterId } of views[0]!.nodes)
      if (masterId !== undefined && !this.#byId.has(id)) this.#replicaIds.add(id);
  }

  /** Returns the link for the address of a redirect. Rejects if the node is a promoted replica. */
  linkTo(host: string, port: number): Promise<TargetLink> {
    const address = `${host}:${port}`;
    return this.#byAddress.getOrInsertComputed(address, () =>
      this.#adopt({ ...this.deployment.entry, host, port }),
    );
  }

  /** Rejects if a failover has happened since `recordRoles`. Adds the masters that have joined. */
  async confirm(): Promise<void> {
    await Promise.all(this.links.map((link) => this.#confirmLink(link)));
  }

  async #confirmLink(link: TargetLink): Promise<void> {
    if (this.#histories.has(link)) {
      const history = await historyOf(link);
      if (history !== undefined && history !== this.#histories.get(link) && (await isMaster(link)))
        throw failoverError(`${link.address} has been a replica in the meantime`);
    }
    if (!this.deployment.isCluster) {
      if (!(await isMaster(link))) throw failoverError(`${link.address} has become a replica`);
      return;
    }
    const view = await viewThrough(link);
    this.#checkView(view);
    for (const line of view.nodes)
      if (line.slots.length > 0 && isAlive(line) && !this.#byId.has(line.id))
        await this.linkTo(line.ip || link.target.host, line.port);
  }

  #checkView({ nodes }: NodeView): void {
    for (const { id, ip, port, masterId, slots } of nodes) {
      if (this.#replicaIds.has(id) && slots.length > 0)
        throw failoverError(`the replica ${ip}:${port} has become a master`);
      // A master that gives away its last slot replicates the receiver. Only an unknown receiver looks like a failover.
      if (this.#byId.has(id) && masterId !== undefined && !this.#byId.has(masterId))
        throw failoverError(`the master ${ip}:${port} has become a replica`);
    }
  }

  async #adopt(target: Target): Promise<TargetLink> {
    const link = this.#connect(target);
    const view = await viewThrough(link);
    this.#checkView(view);
    // A redirect can name a known master by its hostname.
    const known = this.#byId.get(view.myself.id);
    if (known !== undefined) {
      link.close();
      this.#opened.delete(link);
      return known;
    }
    this.#byId.set(view.myself.id, link);
    this.links.push(link);
    this.onJoined(link);
    return link;
  }

  #connect(target: Target): TargetLink {
    const link = new TargetLink(target, this.owner);
    this.#opened.add(link);
    if (this.owner.isStopped) link.close();
    return link;
  }
}

function viewThrough(link: TargetLink): Promise<NodeView> {
  const ask: Requester["ask"] = async (...request) => {
    const reply = await link.ask(...request);
    if (reply instanceof ReplyError) throw refusalError(link.address, encodeRequest(request), reply.message);
    return reply;
  };
  return viewOf({ ask });
}

/** Returns undefined if the node has never been promoted, or if it denies INFO. */
async function historyOf(link: TargetLink): Promise<string | undefined> {
  const id = (await readInfo(link, "replication")).get("master_replid2");
  return id === undefined || /^0+$/.test(id) ? undefined : id;
}

/** Unlike ROLE and INFO, HELLO needs no permission. */
const isMaster = async (link: TargetLink): Promise<boolean> =>
  fieldsOf(await link.ask("HELLO", 2)).get("role") !== "replica";
