// Corrects the number of recipients in a shard's reply to PUBLISH. A shard counts a hub once, however many clients
// the hub has, and a cluster node omits the subscribers on other nodes.
import { bytesOf } from "../../../base/byte-text.ts";
import { Glob } from "../../../base/glob.ts";
import { ownerOfDatabase } from "../merged/master-infos.ts";
import { errorText, isError } from "../reply-collector.ts";
import type { ReplyRewrite } from "../rewriting.ts";
import type { ShardSet } from "../shard-set.ts";
import type { ProxyShard } from "../shard.ts";
import type { PublishRequest, PubSubHub } from "./hub.ts";
import type { TopicKind } from "./subscriber-link.ts";

interface OwnerTopic {
  readonly glob: Glob | undefined;
  readonly countByDatabase: Map<number, number>;
}

export class Recipients {
  /** The subscriptions that this pool's clients have on the owners of their pinned databases. */
  readonly #onOwners: Readonly<Record<TopicKind, Map<string, OwnerTopic>>> = {
    channel: new Map(),
    pattern: new Map(),
    shard: new Map(),
  };

  /** @param notificationHub one of the hubs. Its clients already count on their owners. */
  constructor(
    private readonly hubs: ReadonlySet<PubSubHub>,
    private readonly notificationHub: PubSubHub,
  ) {}

  countOnOwner(database: number, kind: TopicKind, name: string, change: 1 | -1): void {
    const topics = this.#onOwners[kind];
    if (!topics.has(name))
      topics.set(name, {
        glob: kind === "pattern" ? new Glob(bytesOf(name)) : undefined,
        countByDatabase: new Map(),
      });
    const { countByDatabase } = topics.get(name)!;
    countByDatabase.set(database, (countByDatabase.get(database) ?? 0) + change);
    if (countByDatabase.get(database) === 0) countByDatabase.delete(database);
    if (countByDatabase.size === 0) topics.delete(name);
  }

  /**
   * Returns the correction for a message that is about to be published on a shard, or undefined if none is needed.
   * @param database the publisher's database
   */
  recountOf(
    request: PublishRequest,
    set: ShardSet,
    shard: ProxyShard,
    database: number,
  ): ReplyRewrite | undefined {
    let [counted, recipients] = [0, 0];
    for (const hub of this.hubs) {
      const counts = hub.countsOf(request, shard);
      counted += counts[0];
      if (hub !== this.notificationHub) recipients += counts[1];
    }
    for (const { countByDatabase } of this.#matching(request))
      for (const [other, count] of countByDatabase)
        if (other !== database && ownerOfDatabase(set, other) !== shard) recipients += count;
    if (counted + recipients === 0) return undefined;
    return (reply) =>
      isError(reply)
        ? reply
        : bytesOf(`:${Math.max(0, Number(errorText(reply)) - counted) + recipients}\r\n`);
  }

  #matching({ kind, channel }: PublishRequest): readonly OwnerTopic[] {
    const topics = [this.#onOwners[kind].get(channel)].filter((topic) => topic !== undefined);
    if (kind === "shard" || this.#onOwners.pattern.size === 0) return topics;
    const bytes = bytesOf(channel);
    for (const topic of this.#onOwners.pattern.values()) if (topic.glob!.matches(bytes)) topics.push(topic);
    return topics;
  }
}
