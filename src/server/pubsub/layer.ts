// Builds the pubsub layer: channels, keyspace notifications, client tracking and blocked clients.
import type { BaseLayer } from "../base/layer.ts";
import type { ConnectionsLayer } from "../connections/layer.ts";
import type { AccessLayer } from "../access/layer.ts";
import type { WritesLayer } from "../writes/layer.ts";
import { BlockedClients } from "./blocked-clients.ts";
import { BlockedKeys } from "./blocked-keys.ts";
import { keyEventRouter } from "./key-events.ts";
import { Notifications } from "./notifications.ts";
import { NodePubSub } from "./pubsub.ts";
import { Pushes } from "./pushes.ts";
import { KeyTracking } from "./tracking.ts";

interface LowerLayers {
  readonly base: BaseLayer;
  readonly connections: ConnectionsLayer;
  readonly access: AccessLayer;
  readonly writes: WritesLayer;
}

export interface PubSubLayer {
  readonly pushes: Pushes;
  readonly pubsub: NodePubSub;
  readonly notifications: Notifications;
  readonly tracking: KeyTracking;
  readonly blockedClients: BlockedClients;
  readonly blocking: BlockedKeys;
}

export function createPubSub(lower: LowerLayers): PubSubLayer {
  const { args, conditions, config, gates, keys, links, memory, replies, reply, stats, table } = lower.base;
  const { clients, logs, replyBarrier } = lower.connections;
  const { acl } = lower.access;
  const { changes, feed, frame } = lower.writes;

  const pushes = new Pushes(replies, replyBarrier, changes);
  const pubsub = new NodePubSub({ clients, keys, memory, pushes, replyBarrier });
  const notifications = new Notifications(memory, pubsub, conditions, config);
  const tracking = new KeyTracking({ args, clients, config, feed, gates, memory, pushes, table });
  const blockedClients = new BlockedClients({ logs, pushes, replies, reply, stats });
  const blocking = new BlockedKeys({
    acl,
    args,
    blockedClients,
    frame,
    gates,
    keys,
    memory,
    table,
  });

  clients.clientFinishing.on((client) => pushes.beforeClientFinishes(client));
  links.connect(changes, "listener", keyEventRouter(blocking, feed, notifications));
  links.connect(frame, "pushes", pushes);
  links.connect(frame, "tracking", tracking);
  links.connect(frame, "blocking", blocking);
  links.declare(pubsub, "cluster", "slotStats");
  links.declare(blockedClients, "slotStats");
  links.declare(blocking, "context", "observer", "snapshots", "keysInFlight", "cluster");
  return { pushes, pubsub, notifications, tracking, blockedClients, blocking };
}
