// The node's replication role. It is stored here so that the layers below replication can read it.
import { Emitter } from "./emitter.ts";

export class NodeRole {
  /** True while the node has a master, whether or not the link is up. Only replication assigns it. */
  isReplica = false;
  /** Emitted after `isReplica` has changed. Not emitted when a replica switches to another master. */
  readonly changed = new Emitter<[isReplica: boolean]>();
}
