// Builds the writes layer: the execution frame, propagation to the log, pauses, expiry and eviction.
import { Cron } from "../base/cron.ts";
import type { BaseLayer } from "../base/layer.ts";
import type { ConnectionsLayer } from "../connections/layer.ts";
import { ActiveExpiry } from "./active-expiry.ts";
import { Changes } from "./changes.ts";
import { Defrag } from "./defrag.ts";
import { watchEngineSettings } from "./engine-settings.ts";
import { Eviction } from "./eviction.ts";
import { ExecutionFrame } from "./frame.ts";
import { IdleMemory } from "./idle-memory.ts";
import { KeyFeed } from "./key-feed.ts";
import { MemoryCeiling } from "./memory-ceiling.ts";
import { Pauses } from "./pauses.ts";
import { ReplicaExpiries } from "./replica-expiries.ts";

interface LowerLayers {
  readonly base: BaseLayer;
  readonly connections: ConnectionsLayer;
}

export interface WritesLayer {
  readonly changes: Changes;
  readonly frame: ExecutionFrame;
  readonly cron: Cron;
  readonly feed: KeyFeed;
  readonly pauses: Pauses;
  readonly eviction: Eviction;
  readonly memoryCeiling: MemoryCeiling;
  readonly expiry: ActiveExpiry;
  readonly defrag: Defrag;
  readonly idleMemory: IdleMemory;
}

export function createWrites(lower: LowerLayers): WritesLayer {
  const { args, backlog, conditions, config, gates, keys, latencyMonitor, links } = lower.base;
  const { log, memory, mutations, rdb, role, stats, table } = lower.base;
  const { clients, generations } = lower.connections;

  const changes = new Changes(memory, args, mutations);
  const frame = new ExecutionFrame(memory, changes, backlog);
  // The cron is built in this layer, because its tasks run in a frame.
  const cron = new Cron({ config, frame, memory, stats, table });
  const feed = new KeyFeed(memory);
  const pauses = new Pauses({ clients, conditions, gates, memory, role });

  const eviction = new Eviction({
    changes,
    conditions,
    config,
    cron,
    keys,
    latencyMonitor,
    memory,
    pauses,
    role,
  });
  const memoryCeiling = new MemoryCeiling({ conditions, config, eviction, log, memory });
  const replicaExpiries = new ReplicaExpiries({ clients, config, feed, keys, memory, role });
  const expiry = new ActiveExpiry({ changes, config, keys, latencyMonitor, pauses, replicaExpiries, stats });
  const defrag = new Defrag({ config, keys, memory });
  const idleMemory = new IdleMemory(memory, config);
  watchEngineSettings(config, memory);
  config.watch("rdbcompression", (isOn) => (rdb.compression = isOn));

  links.connect(clients, "frame", frame);
  links.connect(generations, "frame", frame);
  links.declare(changes, "listener");
  links.declare(frame, "pushes", "tracking", "blocking", "scripting", "replicas", "indexes");
  links.declare(pauses, "mayBeReplaced");
  links.declare(eviction, "reclaimers", "indexes");
  return { changes, frame, cron, feed, pauses, eviction, memoryCeiling, expiry, defrag, idleMemory };
}
