// A keyspace notification is published only on the node of its key, so the proxy subscribes on every master. A
// PUBLISH to the same channel looks identical, but the cluster broadcasts it. Both arrive once if the proxy accepts
// such a message only from a node that serves the key.
import { databaseOfChannel } from "../../../acl/databases.ts";
import { bytesOf } from "../../../base/byte-text.ts";
import { hasSlot } from "../../../base/slot-bitmap.ts";
import { slotOf } from "../../../client/slots.ts";
import { pinnedSlotOf } from "../../../engine/pinned-slots.ts";
import { encodeRequest } from "../../../resp/encode.ts";
import { readReply } from "../../../resp/reply-reader.ts";
import { type OwnSlots, readOwnSlots } from "../../routing/slot-scan.ts";
import { DEFAULT_PROFILE } from "../profile.ts";
import { bulksOf, isError, replyWithin } from "../reply-collector.ts";
import type { Redirects } from "../shard-set.ts";
import type { ProxyShard } from "../shard.ts";

const CLUSTER_NODES = encodeRequest(["CLUSTER", "NODES"]);
const QUERY_TIMEOUT_MS = 2000;

export const isNotificationChannel = (channel: string): boolean => databaseOfChannel(channel) !== undefined;

function keyOf(channel: string, payload: string): string {
  const name = channel.slice(channel.indexOf(":") + 1);
  switch (channel.slice("__".length, channel.indexOf("@"))) {
    case "keyevent":
      return payload;
    case "subkeyevent": {
      const from = payload.indexOf(":") + 1; // `LENGTH:KEY|FIELDS`
      return payload.slice(from, from + Number.parseInt(payload, 10));
    }
    case "subkeyspaceitem":
      return name.split("\n", 1)[0]!;
    case "subkeyspaceevent":
      return name.slice(name.indexOf("|") + 1);
    default:
      return name;
  }
}

/** Returns the slot of the key that a notification names. */
function slotOfNotification(message: Uint8Array, { pinning }: Redirects): number {
  const [channel = "", payload = ""] = bulksOf(message).slice(-2);
  const database = databaseOfChannel(channel)!;
  const pinnedSlot = database <= pinning.highest ? pinnedSlotOf(database) : undefined;
  if (pinnedSlot !== undefined) return pinnedSlot;
  const key = bytesOf(keyOf(channel, payload));
  return slotOf(key, 0, key.length);
}

interface Candidate {
  /** The message, if the slot map does not attribute the key to this node. */
  readonly foreign: Uint8Array | undefined;
  deliver(): void;
}

/** Filters the notifications of one cluster node, and keeps their order. */
export class NotificationFilter {
  /** The notifications that wait for the node's reply. Undefined unless a query is running. */
  #backlog: Candidate[] | undefined;

  constructor(private readonly shard: ProxyShard) {}

  /** @param atMs see `Redirects.isServedBy` */
  add(message: Uint8Array, atMs: number, cluster: Redirects, deliver: () => void): void {
    const slot = slotOfNotification(message, cluster);
    const foreign = cluster.isServedBy(slot, this.shard, atMs) ? undefined : message;
    if (this.#backlog !== undefined) this.#backlog.push({ foreign, deliver });
    else if (foreign === undefined) deliver();
    else void this.#verify((this.#backlog = [{ foreign, deliver }]), cluster);
  }

  /** Asks the node itself, because it may be importing the slot, or the slot map may be stale. */
  async #verify(backlog: Candidate[], cluster: Redirects): Promise<void> {
    while (backlog.length > 0) {
      const batch = backlog.splice(0);
      const needsQuery = batch.some(({ foreign }) => foreign !== undefined);
      const own = needsQuery ? await this.#ownSlots(cluster) : undefined;
      for (const { foreign, deliver } of batch) {
        const slot = foreign && slotOfNotification(foreign, cluster);
        // Without a reply, a duplicate of a broadcast is better than a lost notification.
        if (slot === undefined || own === undefined || own.importing.has(slot)) deliver();
        else if (hasSlot(own.served, slot)) {
          cluster.refreshTopology();
          deliver();
        }
      }
    }
    this.#backlog = undefined;
  }

  /** Also learns the pinned databases, which are unknown if no client has selected one. */
  async #ownSlots({ pinning }: Redirects): Promise<OwnSlots | undefined> {
    pinning.learnFrom(this.shard);
    const reply = await replyWithin(QUERY_TIMEOUT_MS, this.shard.link(DEFAULT_PROFILE, 0), CLUSTER_NODES);
    return reply === undefined || isError(reply) ? undefined : readOwnSlots(String(readReply(reply)));
  }
}
