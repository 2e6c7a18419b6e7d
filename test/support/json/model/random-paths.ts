// Random paths that aim at a value of a document, and often match further values too.
import type { Random } from "../../random.ts";
import {
  type Condition,
  type Match,
  type Path,
  select,
  type Selector,
  type Trail,
  valueAt,
} from "./paths.ts";
import { childrenOf, countOf, type Json } from "./values.ts";

const LITERALS: readonly Json[] = [0n, 1n, -1n, 5n, 0.5, "", "a", "s", true, false, null];
/** More items or levels than random edits produce. */
const EXTREME = 40;
const DESCENDANTS: Selector = { kind: "descendants" };

const exactly = (key: string | number): Selector =>
  typeof key === "string" ? { kind: "names", names: [key] } : { kind: "indexes", indexes: [key] };

export class RandomPaths {
  constructor(private readonly random: Random) {}

  /** Picks a value that `accepts`, if there is one. Favours a very large or very deep one. */
  target(root: Json, accepts: (value: Json) => boolean): Match {
    const all = select(root, [DESCENDANTS]);
    const accepted = all.filter(({ value }) => accepts(value));
    const candidates = accepted.length > 0 && this.random.chance(0.95) ? accepted : all;
    const extent = ({ trail, value }: Match): number => Math.max(trail.length, countOf(value) ?? 0);
    const extreme = candidates.reduce((best, match) => (extent(match) > extent(best) ? match : best));
    return extent(extreme) > EXTREME && this.random.chance(0.8) ? extreme : this.random.pick(candidates);
  }

  /** Returns a path for a trail, whose last key may be missing. Up to two of its steps select more values. */
  path(root: Json, trail: Trail): Path {
    const { random } = this;
    const selectors = trail.map(exactly);
    for (let left = random.pick([0, 0, 0, 1, 1, 2]); left > 0 && trail.length > 0; left--) {
      const at = random.below(trail.length);
      selectors[at] = this.#selector(valueAt(root, trail.slice(0, at)) ?? null, trail[at]!);
    }
    if (trail.length > 0 && random.chance(0.15)) {
      const skipped = random.chance(0.7) ? trail.length - 1 : random.below(trail.length);
      selectors.splice(0, skipped, DESCENDANTS);
    }
    return { isLegacy: random.chance(0.25), selectors };
  }

  #selector(parent: Json, key: string | number): Selector {
    const { random } = this;
    const count = countOf(parent) ?? 0;
    const siblings = [key, ...childrenOf(parent).map(([each]) => each)];
    const keys = Array.from({ length: random.between(2, 5) }, () =>
      random.chance(0.4) ? key : random.pick(siblings),
    );
    const bound = (): number => random.between(-count - 2, count + 2);
    const ofArrays = typeof key === "number" ? 1 : 0;
    return random.weighted<Selector>([
      [2, () => ({ kind: "wildcard" })],
      [2, () => ({ kind: "filter", condition: this.#condition() })],
      [4 - 4 * ofArrays, () => ({ kind: "names", names: keys.map(String) })],
      [3 * ofArrays, () => ({ kind: "indexes", indexes: keys.map(Number) })],
      [ofArrays, () => exactly(bound())],
      [ofArrays, () => ({ kind: "slice", start: bound(), end: bound(), step: random.between(1, 3) })],
    ]);
  }

  #condition(): Condition {
    const { random } = this;
    const names = random.pick([[], [], ["a"], ["b"], ["a", "b"], ["x y"]]);
    const operator = random.pick(["==", "!=", "<", "<=", ">", ">="] as const);
    return random.weighted<Condition>([
      [5, () => ({ kind: operator, names, literal: random.pick(LITERALS) })],
      [1, () => ({ kind: "exists", names })],
      [
        1,
        () => ({
          kind: random.pick(["&&", "||"] as const),
          left: this.#condition(),
          right: this.#condition(),
        }),
      ],
    ]);
  }
}
