import type { VNode } from "preact";
import { useDashboard } from "../hooks/dashboard.ts";
import { colourProperty } from "../model/shards.ts";

/** The colour that a node's shard has on the slot map. */
export function Swatch({ nodeId }: { readonly nodeId: string }): VNode {
  const { shardNumbers } = useDashboard();
  return <span class="swatch" style={{ background: `var(${colourProperty(shardNumbers, nodeId)})` }} />;
}
