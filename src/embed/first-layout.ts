// What a cluster was when it was given to its user, so that the next test can have the same.
import type { Member } from "./cluster-handle.ts";
import { changesBetween, pictureOf } from "./changes.ts";

export class FirstLayout {
  readonly #picture;
  /** What each node had saved of the cluster. */
  readonly #nodesConfs: readonly string[];

  /** @param members whoever is in the cluster; the first of them stay the same */
  constructor(private readonly members: Member[]) {
    this.#picture = pictureOf(members);
    this.#nodesConfs = members.map(({ node }) => node.cluster.nodesConf);
  }

  /** The same nodes run, and each has the role and the slots it had. */
  get isKept(): boolean {
    return changesBetween(this.#picture, pictureOf(this.members)).next().done === true;
  }

  /** Ends all nodes, has them forget what became of the cluster, and starts them again. */
  async restore(): Promise<void> {
    await Promise.all(this.members.map(({ node }) => node.kill()));
    this.members.splice(this.#nodesConfs.length); // they were added
    for (const [i, { node }] of this.members.entries()) node.cluster.rewind(this.#nodesConfs[i]!);
    await Promise.all(this.members.map(({ node }) => node.restart()));
  }
}
