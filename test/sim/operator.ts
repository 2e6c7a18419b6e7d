// A model of how `redis-cli --cluster` (the tool) migrates a slot key by key. The tool reads the topology
// once, sends one request at a time and stops at the first error. A test can kill the tool between any two
// requests.
import { isMaster } from "../../src/cluster/node.ts";
import type { ClusterRequest } from "../../src/cluster/requests/request.ts";
import { migrate } from "./migrate.ts";
import { call, type Script } from "./script.ts";
import type { SimNode } from "./sim-node.ts";
import type { World } from "./world.ts";

/** The default of --cluster-pipeline: keys per MIGRATE. */
const PIPELINE = 10;

/** Interval for polling the reply to MIGRATE. */
const POLL_MS = 1;

/** Thrown when a request of the tool fails. It aborts the current operation. */
export class StepFailed extends Error {}

export interface MoveOptions {
  /** True to move only the keys, without changing the slot's state or owner. */
  readonly cold?: boolean;
  /** Like --cluster-replace: overwrite keys that exist on the target. */
  readonly replace?: boolean;
  /**
   * True when called by the model of `redis-cli --cluster fix`. Keys with different values on the two nodes
   * are then recorded in `world.conflicts`, and an unassigned slot is given to the target.
   */
  readonly fixing?: boolean;
  readonly pipeline?: number;
}

/** Sends a CLUSTER request that changes a node's state. Throws StepFailed on an error or timeout. */
export function* change(world: World, node: SimNode, request: ClusterRequest): Script {
  const answer = yield* call(world, node, () => world.ask(node.name, request));
  if (answer === undefined) throw new StepFailed(`no answer from ${node.name}`);
  if ("error" in answer) throw new StepFailed(`${node.name}: ${answer.error}`);
}

/** Reads a value from a node, with the delay of a round trip. Throws StepFailed on a timeout. */
export function* query<T>(world: World, node: SimNode, read: () => T): Script<T> {
  const answer = yield* call(world, node, read);
  if (answer === undefined) throw new StepFailed(`no answer from ${node.name}`);
  return answer;
}

export function setSlot(slot: number, to: "importing" | "migrating" | "node", node: SimNode): ClusterRequest {
  return { type: "setSlot", slot, to, node: node.id };
}

/**
 * Runs a script until it ends or throws StepFailed. Returns the failure's message, or undefined on success.
 */
export function* attempt(steps: Script): Script<string | undefined> {
  try {
    yield* steps;
    return undefined;
  } catch (error) {
    if (error instanceof StepFailed) return error.message;
    throw error;
  }
}

/**
 * Migrates one slot: sets IMPORTING and MIGRATING, moves the keys in batches, then sends SETSLOT NODE to the
 * target, the source and the other masters.
 * @param masters the masters that the tool found when it started
 */
export function* moveSlot(
  world: World,
  source: SimNode,
  target: SimNode,
  slot: number,
  masters: readonly SimNode[],
  options: MoveOptions = {},
): Script {
  if (options.cold !== true) {
    yield* change(world, target, setSlot(slot, "importing", source));
    yield* change(world, source, setSlot(slot, "migrating", target));
  }
  yield* moveKeys(world, source, target, slot, options);
  if (options.cold === true) return;
  yield* change(world, target, setSlot(slot, "node", target));
  yield* setSlotOnSource(world, source, setSlot(slot, "node", target));
  for (const node of masters) {
    if (node !== source && node !== target) yield* change(world, node, setSlot(slot, "node", target));
  }
}

/**
 * Sends SETSLOT NODE to the source. Ignores the error of a source that lost its last slot and is already a
 * replica.
 */
function* setSlotOnSource(world: World, source: SimNode, request: ClusterRequest): Script {
  const answer = yield* call(world, source, () => world.ask(source.name, request));
  if (answer === undefined) throw new StepFailed(`no answer from ${source.name}`);
  if ("error" in answer && answer.error !== "ERR Please use SETSLOT only with masters.")
    throw new StepFailed(`${source.name}: ${answer.error}`);
}

function* moveKeys(
  world: World,
  source: SimNode,
  target: SimNode,
  slot: number,
  options: MoveOptions,
): Script {
  for (;;) {
    const keys = yield* query(world, source, () => source.keys.in(slot, options.pipeline ?? PIPELINE));
    if (keys.length === 0) return;
    const { replace = false } = options;
    const answer = yield* send(world, source, target, slot, keys, replace);
    if (answer === "OK" || answer === "NOKEY") continue;
    const isBusy = answer.includes("BUSYKEY");
    const isServed = source.machine.state.slots.owner(slot) !== undefined;
    if (!isBusy && isServed) throw new StepFailed(`${source.name}: ${answer}`);
    if (!isBusy && options.fixing === true) yield* change(world, source, setSlot(slot, "node", target));
    if (isBusy && !replace) {
      const differing = keys.filter((key) => {
        const there = target.keys.get(slot, key);
        return there !== undefined && there !== source.keys.get(slot, key);
      });
      if (differing.length > 0) {
        if (options.fixing === true) world.conflicts.push({ slot, keys: differing, nodes: [source, target] });
        throw new StepFailed(`${differing.join(", ")} differ between ${source.name} and ${target.name}`);
      }
    }
    const again = yield* send(world, source, target, slot, keys, isBusy);
    if (again !== "OK" && again !== "NOKEY") throw new StepFailed(`${source.name}: ${again}`);
  }
}

function* send(
  world: World,
  source: SimNode,
  target: SimNode,
  slot: number,
  keys: readonly string[],
  replace: boolean,
): Script<string> {
  yield world.network.delay();
  if (!source.isResponsive) throw new StepFailed(`no answer from ${source.name}`);
  // MIGRATE runs as a separate script, because it continues on the source even if the tool is killed.
  const answers: string[] = [];
  const run = function* (): Script {
    answers.push(yield* migrate(world, { source, target, slot, keys, replace }));
  };
  world.spawn(run());
  for (;;) {
    const [answer] = answers;
    yield answer === undefined ? POLL_MS : world.network.delay();
    if (answer !== undefined) return answer;
  }
}

/**
 * Returns the responsive masters that the node `entry` knows. The tool discovers the cluster through such an
 * entry node.
 */
export function knownMasters(world: World, entry: SimNode): SimNode[] {
  const known = entry.machine.state.nodes;
  return world.nodes.filter(
    (node) => node.isResponsive && known.has(node.id) && isMaster(node.machine.state.myself),
  );
}
