// The list of shards. A long list has a filter, and shows shards with problems first.
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { useDashboard } from "../hooks/dashboard.ts";
import { hasProblem } from "../model/conditions.ts";
import { shortList } from "../model/format.ts";
import { matchesFilter, type ShardView, shardsOf } from "../model/shards.ts";
import { ShardCard } from "./shard-card.tsx";

const MAX_SHORT_LIST = 6;

const needsAttention = ({ nodes }: ShardView): boolean => nodes.some(hasProblem);

export function Shards(): VNode {
  const {
    snapshot: { kind, nodes },
    shardNumbers,
  } = useDashboard();
  const [filter, setFilter] = useState("");
  const all = shardsOf(nodes, shardNumbers);
  const isLong = all.length > MAX_SHORT_LIST;
  const shown = isLong
    ? all
        .filter((shard) => shard.nodes.some((node) => matchesFilter(node, filter)))
        .toSorted((a, b) => Number(needsAttention(b)) - Number(needsAttention(a)))
    : all;
  const products = new Set(
    nodes.flatMap(({ reading }) => (reading.kind === "reachable" ? reading.server : [])),
  );
  const title = kind === "standalone" ? "Servers" : "Shards";
  return (
    <section class="stack" aria-label={title}>
      <header class="row">
        <h2>{title}</h2>
        <p class="grow small muted">{shortList([...products], 3)}</p>
        {isLong && (
          <>
            <p class="small muted">
              {shown.length} of {all.length} shown, problems first
            </p>
            <input
              type="search"
              aria-label="Filter shards"
              placeholder="Filter by address or ID"
              value={filter}
              onInput={(event) => setFilter(event.currentTarget.value)}
            />
          </>
        )}
      </header>
      <div
        class="shards"
        data-compact={isLong}
        data-long-names={nodes.some(({ name }) => name.includes(":"))}
      >
        {shown.map((shard) => (
          <ShardCard key={shard.id} {...shard} />
        ))}
      </div>
      {shown.length === 0 && <p class="empty">No shards to show.</p>}
    </section>
  );
}
