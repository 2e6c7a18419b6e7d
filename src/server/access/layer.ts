// Builds the access layer: authentication and permission checks.
import type { BaseLayer } from "../base/layer.ts";
import type { ConnectionsLayer } from "../connections/layer.ts";
import { NodeAccessControl } from "./access-control.ts";

interface LowerLayers {
  readonly base: BaseLayer;
  readonly connections: ConnectionsLayer;
}

export interface AccessLayer {
  readonly acl: NodeAccessControl;
}

export function createAccess(lower: LowerLayers): AccessLayer {
  const { args, config, log, memory, table } = lower.base;
  const { clients, users } = lower.connections;

  return { acl: new NodeAccessControl({ args, clients, config, log, memory, table, users }) };
}
