// A minimum-cost flow solver for convex integer costs. It finds the shortest distances in the residual graph,
// saturates all paths of that length, and repeats until the sink is unreachable.

/** The cost of an arc's next unit, given the units that it already carries. It must never decrease. */
export type UnitCost = (units: number) => number;

export const FREE: UnitCost = () => 0;

/** Vertices and arcs are numbers. Arc `a` has the residual edges `2a` (forward) and `2a + 1` (backward). */
export class FlowNetwork {
  /** By vertex: its most recently added edge, or -1. */
  readonly #firstEdge: number[] = [];
  /** By edge: the next edge of the same vertex, or -1. */
  readonly #nextEdge: number[] = [];
  readonly #target: number[] = [];
  /** By edge: the cost of one more unit, or Infinity if the edge is saturated. */
  readonly #cost: number[] = [];
  readonly #units: number[] = [];
  readonly #capacity: number[] = [];
  readonly #unitCost: UnitCost[] = [];
  readonly source = this.addVertex();
  readonly sink = this.addVertex();

  addVertex(): number {
    return this.#firstEdge.push(-1) - 1;
  }

  /** The arcs must not form a cycle. */
  addArc(from: number, to: number, capacity: number, unitCost = FREE): number {
    const arc = this.#units.push(0) - 1;
    this.#capacity.push(capacity);
    this.#unitCost.push(unitCost);
    this.#target.push(to, from);
    this.#cost.push(capacity > 0 ? unitCost(0) : Infinity, Infinity);
    this.#nextEdge.push(this.#firstEdge[from]!, this.#firstEdge[to]!);
    this.#firstEdge[from] = 2 * arc;
    this.#firstEdge[to] = 2 * arc + 1;
    return arc;
  }

  unitsOn(arc: number): number {
    return this.#units[arc]!;
  }

  /** Sends as many units as possible from the source to the sink, at the lowest total cost. */
  solve(): void {
    for (;;) {
      const distances = this.#distances();
      if (distances[this.sink] === Infinity) return;
      while (this.#saturate(distances));
    }
  }

  /** The Bellman-Ford algorithm with a queue. */
  #distances(): Float64Array {
    const distances = new Float64Array(this.#firstEdge.length).fill(Infinity);
    const isQueued = new Uint8Array(distances.length);
    distances[this.source] = 0;
    const queue = [this.source];
    for (const from of queue) {
      isQueued[from] = 0;
      for (let edge = this.#firstEdge[from]!; edge >= 0; edge = this.#nextEdge[edge]!) {
        const to = this.#target[edge]!;
        const distance = distances[from]! + this.#cost[edge]!;
        if (distance >= distances[to]!) continue;
        distances[to] = distance;
        if (isQueued[to] === 0) queue.push(to);
        isQueued[to] = 1;
      }
    }
    return distances;
  }

  /** One depth-first pass that sends a unit along each shortest path it finds. Returns false if it found none. */
  #saturate(distances: Float64Array): boolean {
    const cursors = Int32Array.from(this.#firstEdge);
    const isOnPath = new Uint8Array(cursors.length);
    const path: number[] = [];
    let hasSent = false;
    isOnPath[this.source] = 1;
    for (let from = this.source; ;) {
      const edge = cursors[from]!;
      if (from === this.sink) {
        for (const used of path.splice(0)) {
          this.#send(used);
          isOnPath[this.#target[used]!] = 0;
        }
        hasSent = true;
        from = this.source;
      } else if (edge < 0) {
        if (from === this.source) return hasSent;
        isOnPath[from] = 0;
        from = this.#target[path.pop()! ^ 1]!;
        cursors[from] = this.#nextEdge[cursors[from]!]!;
      } else {
        const to = this.#target[edge]!;
        const cost = this.#cost[edge]!;
        if (cost < Infinity && isOnPath[to] === 0 && distances[from]! + cost === distances[to]) {
          path.push(edge);
          isOnPath[to] = 1;
          from = to;
        } else cursors[from] = this.#nextEdge[edge]!;
      }
    }
  }

  #send(edge: number): void {
    const arc = edge >> 1;
    const units = (this.#units[arc]! += edge % 2 === 0 ? 1 : -1);
    const unitCost = this.#unitCost[arc]!;
    this.#cost[2 * arc] = units < this.#capacity[arc]! ? unitCost(units) : Infinity;
    this.#cost[2 * arc + 1] = units > 0 ? -unitCost(units - 1) : Infinity;
  }
}
