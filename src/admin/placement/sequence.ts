// Orders replica moves so that a shard receives a node before it gives one away.
import { firstBy, isSpare, type PlacedNode, shardsOf, type Step, Tally } from "./model.ts";
import type { Move } from "./replicas.ts";
import type { Inventory } from "./inventory.ts";

interface ShardState {
  readonly copies: Set<PlacedNode>;
  /** The number of copies that the shard should keep throughout. */
  readonly minCopies: number;
  /** The number of nodes that it has yet to receive. */
  incoming: number;
}

export function orderMoves(inventory: Inventory, moves: readonly Move[]): Step[] {
  const shards = new Map<string | undefined, ShardState>();
  for (const { master, replicas } of inventory.shards) {
    const copies = new Set([master, ...replicas]);
    const minCopies = master.hasSlots ? Math.min(copies.size, Math.max(2, inventory.wantedCopies)) : 0;
    shards.set(master.id, { copies, minCopies, incoming: 0 });
  }
  for (const { masterId } of moves) shards.get(masterId)!.incoming++;
  const moving = new Set(moves.map(({ node }) => node));
  const displacedFrom = new Set(inventory.displaced.map(({ masterId }) => masterId));
  const spares = new Set(
    inventory.spares.filter((spare) => !moving.has(spare) && !displacedFrom.has(spare.id)),
  );
  const steps: Step[] = [];
  const attach = (node: PlacedNode, master: string): void => {
    shards.get(node.masterId)?.copies.delete(node);
    shards.get(master)!.copies.add(node);
    steps.push({ kind: "replicate", node: node.id, master });
  };
  const isShort = ({ copies, minCopies }: ShardState): boolean => copies.size <= minCopies;
  const rankOf = ({ node }: Move): number[] => {
    const source = shards.get(node.masterId);
    // Displaced replicas go first, because their former master may become a replica too.
    if (source === undefined) return [node.masterId === undefined ? -1 : -2, 0, 0];
    return [Number(isShort(source)), Math.sign(source.incoming), -source.copies.size];
  };

  const pending = new Set(moves);
  while (pending.size > 0) {
    const move = firstBy(pending, rankOf)!;
    const source = shards.get(move.node.masterId);
    if (source !== undefined && isShort(source)) {
      // The shards wait for each other in a cycle. A spare breaks it, and remains as an additional replica.
      const tally = new Tally(source.copies);
      const spare = firstBy(spares, (node) => tally.rankOf(node));
      if (spare !== undefined) {
        spares.delete(spare);
        attach(spare, move.node.masterId!);
      }
    }
    pending.delete(move);
    shards.get(move.masterId)!.incoming--;
    attach(move.node, move.masterId);
  }
  return steps;
}

/**
 * Attaches the spares before any other step. A shard with fewer replicas than `cluster-write-acks` refuses writes,
 * and its lost replicas remain on its in-sync list until others replace them.
 */
export function withSparesFirst(nodes: readonly PlacedNode[], steps: readonly Step[]): Step[] {
  const spares = new Set(shardsOf(nodes).flatMap((shard) => (isSpare(shard) ? shard.master.id : [])));
  /** The present master of the shard of each present or future master with slots. */
  const masters = new Map(nodes.filter(({ hasSlots }) => hasSlots).map(({ id }) => [id, id]));
  const [first, rest]: [Step[], Step[]] = [[], []];
  for (const step of steps) {
    const master = masters.get(step.master);
    if (step.kind === "failover" && master !== undefined) masters.set(step.node, master);
    if (spares.delete(step.node) && master !== undefined) first.push({ ...step, master });
    else rest.push(step);
    spares.delete(step.master);
  }
  return [...first, ...rest];
}
