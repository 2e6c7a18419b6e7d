// A model of the MIGRATE command between simulated nodes. The source sends the keys, the target stores them,
// and the source deletes the acknowledged keys and propagates the deletions to its replicas. Other requests
// continue meanwhile, but writes to the keys in transit are postponed.
import { isMaster } from "../../src/cluster/node.ts";
import { refusalText, route } from "../../src/cluster/route.ts";
import { plainRequest } from "./requests.ts";
import type { Script } from "./script.ts";
import type { SimNode } from "./sim-node.ts";
import type { World } from "./world.ts";

const BUSY = "BUSYKEY Target key name already exists.";
const NO_ANSWER = "IOERR error or timeout reading to target instance";
const TIMEOUT_MS = 1000;
const POSTPONE_MS = 5;

export interface Migration {
  readonly source: SimNode;
  readonly target: SimNode;
  readonly slot: number;
  readonly keys: readonly string[];
  readonly replace: boolean;
}

/** Runs MIGRATE on the source and returns its reply. */
export function* migrate(world: World, migration: Migration): Script<string> {
  const { source, slot } = migration;
  const { incarnation } = source;
  const isUp = () => source.running && source.incarnation === incarnation;
  while (migration.keys.some((key) => source.sending.has(key)) || source.writesPaused) {
    yield POSTPONE_MS;
    if (!isUp()) return NO_ANSWER;
  }
  const request = plainRequest(source, slot, { keys: migration.keys, migrate: true });
  for (;;) {
    const verdict = route(source.machine.state, request);
    if (verdict.type === "here") break;
    if (verdict.type !== "postponed") return refusalText(verdict) ?? "";
    yield POSTPONE_MS;
    if (!isUp()) return NO_ANSWER;
  }
  const keys = migration.keys.filter((key) => source.keys.has(slot, key));
  if (keys.length === 0) return "NOKEY";
  for (const key of keys) source.sending.add(key);
  const errors = yield* send(world, migration, keys);
  while (isUp() && !source.isResponsive) yield POSTPONE_MS;
  if (!isUp()) return NO_ANSWER;
  for (const key of keys) source.sending.delete(key);
  if (errors === undefined) return NO_ANSWER;
  for (const [n, key] of keys.entries()) {
    if (errors[n] !== undefined || !isMaster(source.machine.state.myself)) continue;
    world.replication.write(source, { slot, key, version: undefined });
  }
  const error = errors.find((text) => text !== undefined);
  return error === undefined ? "OK" : `ERR Target instance replied with error: ${error}`;
}

/**
 * Sends the keys to the target. Returns an array with one element per key: the error, or undefined if the key
 * was stored. Returns undefined instead of an array if the target did not reply.
 */
function* send(
  world: World,
  migration: Migration,
  keys: readonly string[],
): Script<readonly (string | undefined)[] | undefined> {
  const { source, target, slot, replace } = migration;
  const versions = keys.map((key) => source.keys.get(slot, key)!);
  if (!world.network.areConnected(source, target)) {
    yield TIMEOUT_MS;
    return undefined;
  }
  yield world.network.delay();
  if (!target.isResponsive) {
    yield TIMEOUT_MS;
    return undefined;
  }
  const { incarnation } = target;
  const errors = keys.map((key, n) => store(world, target, slot, key, versions[n]!, replace));
  yield world.network.delay();
  const isReplyReceived =
    target.incarnation === incarnation && target.running && world.network.canReach(target, source);
  return isReplyReceived ? errors : undefined;
}

/** Runs RESTORE-ASKING on the target. Returns the error, if any. */
function store(
  world: World,
  target: SimNode,
  slot: number,
  key: string,
  version: number,
  replace: boolean,
): string | undefined {
  const request = plainRequest(target, slot, { keys: [key], asking: true });
  const verdict = route(target.machine.state, request);
  if (verdict.type === "postponed") return "TRYAGAIN the slot is being transferred";
  const refusal = refusalText(verdict);
  if (refusal !== undefined) return refusal;
  if (target.keys.has(slot, key) && !replace) return BUSY;
  world.ledger.onKeyMigrated(target, slot, key);
  world.replication.write(target, { slot, key, version, isRestored: true });
  return undefined;
}
