// Builds the sentinel layer, which only a sentinel has.
import type { BaseLayer } from "../base/layer.ts";
import type { ConnectionsLayer } from "../connections/layer.ts";
import type { PubSubLayer } from "../pubsub/layer.ts";
import { Sentinel } from "./sentinel.ts";

interface LowerLayers {
  readonly base: BaseLayer;
  readonly connections: ConnectionsLayer;
  readonly pubsub: PubSubLayer;
}

/** Throws a StartError if there is no configuration file to save the state in. */
export function createSentinel(lower: LowerLayers): Sentinel {
  const { config, isDurable, log, status } = lower.base;
  const { tls, users } = lower.connections;
  const { pubsub } = lower.pubsub;

  return new Sentinel({ config, isDurable, log, pubsub, status, tls, users });
}
