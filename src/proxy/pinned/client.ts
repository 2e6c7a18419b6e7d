// What the requests on a pinned database need of their client. `ProxyClient` documents the members.
import type { User } from "../../acl/users.ts";
import type { Args } from "../../engine/args.ts";
import type { Reply } from "../../resp/reply.ts";
import type { PoolSettings } from "../config/settings.ts";
import type { ClientSocket } from "../connection/client-socket.ts";
import type { PendingReply } from "../connection/pending-reply.ts";
import type { ShardLink } from "../upstream/link.ts";
import type { ConnectionProfile } from "../upstream/profile.ts";
import type { ShardSet } from "../upstream/shard-set.ts";
import type { PinnedSession } from "./session.ts";

export interface PinnedClient {
  readonly id: number;
  readonly user: User;
  readonly connection: ClientSocket;
  readonly pool: {
    readonly args: Args;
    readonly settings: PoolSettings;
    readonly clients: Iterable<PinnedClient>;
    closeClient(client: PinnedClient, reason: string): void;
    encodeReply(protocol: 2 | 3, write: (reply: Reply) => void): Uint8Array;
  };
  readonly profile: ConnectionProfile;
  readonly shardSet: ShardSet;
  readonly pinned: PinnedSession | undefined;
  readonly isDisconnected: boolean;
  readonly subscriptionCount: number;
  blockedRequest: Uint8Array | undefined;
  request(): Uint8Array;
  reply(write: (reply: Reply) => void): void;
  push(message: Uint8Array): void;
  reserveReply(): PendingReply;
  reserveDedicatedReply(): PendingReply;
  waitForLatestReply(): void;
  checkBacklog(link: ShardLink): void;
  onQueued?(reply: Uint8Array): void;
  refusalOfTransactions?(link: ShardLink): Promise<Uint8Array | undefined>;
  flush(): void;
  finish(): void;
  close(): void;
}
