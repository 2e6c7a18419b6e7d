// A breadth-first search over all states of a model. It knows nothing of the protocol.

/** Receives a successor. `describe` is called only to print a trace. */
export type Emit<State> = (next: State, describe: () => string) => void;

export interface Model<State> {
  readonly initial: State;
  /** Emits every successor, in the same order on each call. */
  steps(state: State, emit: Emit<State>): void;
  /** Describes the invariant that the state breaks, if any. */
  violation(state: State): string | undefined;
  /** States with equal fingerprints count as one, so they must have the same future. */
  fingerprint(state: State): Fingerprint;
}

export interface Exploration {
  readonly stateCount: number;
  /** A shortest path to a violation. Undefined if every reachable state was visited and none has one. */
  readonly counterexample?: { readonly steps: readonly string[]; readonly violation: string };
}

/** A 64-bit hash. Among ten million states, two collide with a probability of 3 in a million. */
export class Fingerprint {
  low = 1;
  high = 2;

  /** Adds a 32-bit integer. */
  add(value: number): void {
    const low = Math.imul(this.low ^ value, 0x85ebca6b);
    const high = Math.imul(this.high + value, 0xc2b2ae35);
    this.low = ((low ^ (low >>> 15)) + high) | 0;
    this.high = high ^ (high >>> 13) ^ (this.low << 7);
  }
}

/** A hash set with open addressing. A `Set` of strings needs ten times the memory. */
class FingerprintSet {
  #slots = new Int32Array(1 << 12);
  #size = 0;

  /** Returns false if the set already had the fingerprint. Zero marks a free slot, so `high` must not be zero. */
  insert(low: number, high: number): boolean {
    const slots = this.#slots;
    const mask = slots.length - 2;
    let at = (low << 1) & mask;
    for (; slots[at + 1] !== 0; at = (at + 2) & mask)
      if (slots[at] === low && slots[at + 1] === high) return false;
    slots[at] = low;
    slots[at + 1] = high;
    if (++this.#size * 4 > slots.length) this.#grow();
    return true;
  }

  #grow(): void {
    const old = this.#slots;
    this.#slots = new Int32Array(old.length * 2);
    this.#size = 0;
    for (let at = 0; at < old.length; at += 2) if (old[at + 1] !== 0) this.insert(old[at]!, old[at + 1]!);
  }
}

/** Repeats a path, given as the number of the successor at each step, and describes the steps. */
function replay<State>(model: Model<State>, choices: readonly number[]): string[] {
  let state = model.initial;
  return choices.map((choice) => {
    const successors: Parameters<Emit<State>>[] = [];
    model.steps(state, (...successor) => successors.push(successor));
    const [next, describe] = successors[choice]!;
    state = next;
    return describe();
  });
}

export function explore<State>(model: Model<State>): Exploration {
  const seen = new FingerprintSet();
  const isNew = (state: State): boolean => {
    const { low, high } = model.fingerprint(state);
    return seen.insert(low, high || 1);
  };
  // States are numbered in the order of discovery. Only those of the current depth stay in memory.
  const parents = [-1];
  const choices = [-1];
  let number = 0;
  isNew(model.initial);
  for (let frontier = [model.initial]; frontier.length > 0;) {
    const discovered: State[] = [];
    for (const state of frontier) {
      const violation = model.violation(state);
      if (violation !== undefined) {
        const path: number[] = [];
        for (let at = number; at > 0; at = parents[at]!) path.unshift(choices[at]!);
        return { stateCount: parents.length, counterexample: { steps: replay(model, path), violation } };
      }
      let choice = 0;
      model.steps(state, (next) => {
        if (isNew(next)) {
          discovered.push(next);
          parents.push(number);
          choices.push(choice);
        }
        choice++;
      });
      number++;
    }
    frontier = discovered;
  }
  return { stateCount: parents.length };
}

/** Returns the numbered steps and the violation, or "" without a counterexample. */
export function traceOf({ counterexample }: Exploration): string {
  if (counterexample === undefined) return "";
  const steps = counterexample.steps.map((step, index) => `${index + 1}. ${step}.`);
  return [...steps, `Violation: ${counterexample.violation}.`].join("\n");
}
