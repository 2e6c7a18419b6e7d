// Waits for the migrations that are running in a cluster, and finds the key-by-key migrations that were
// interrupted.
import { SLOT_COUNT } from "../../../../assembly/abi.ts";
import { ignoreErrorReply, OperatorError } from "../../../client/errors.ts";
import { readInfo } from "../../../client/info.ts";
import { monotonicMs } from "../../../io/clock.ts";
import { attributesIn } from "../../../resp/info-fields.ts";
import type { OperatorUi } from "../../operator-ui.ts";
import { isAlive, type LiveCluster, type LiveNode, namesOf } from "../../live-cluster.ts";
import { countSlots, type NodeView, requireFilled } from "../../node-view.ts";
import { redisCliFor } from "../../text/redis-cli.ts";
import { activeTasksOf, type Job, jobsIn, MAX_IMPORT_RETRIES } from "../jobs.ts";
import { MoveList, type SlotMove } from "../slot-plan.ts";
import { askIfSupported } from "./dialect.ts";
import { isOpenBetween, isTakenBy, readSlotStates, type SlotStates } from "./open-slots.ts";

const POLL_INTERVAL_MS = 100;
/** A key-by-key migration counts as interrupted once neither a slot nor a key has moved for this long. */
const INTERRUPTED_AFTER_MS = 1000;

type NameOf = (id: string) => string;

/**
 * Waits for atomic migrations, which finish by themselves, and for a tool that is moving slots key by key.
 * Rejects if a slot stays open and its two ends disagree about it.
 */
export async function untilNoMigrations(
  cluster: LiveCluster,
  ui: OperatorUi,
): Promise<{ view: NodeView; unfinished: SlotMove[] }> {
  let printed = "";
  let open = { signature: "", sinceMs: 0 };
  for (;;) {
    const { nodes } = await cluster.untilAgreed();
    const nameOf = namesOf(nodes);
    const masters = nodes
      .filter((line) => line.masterId === undefined && isAlive(line))
      .map(({ id }) => cluster.node(id));
    const states = await Promise.all(masters.map(readSlotStates));
    for (const { view } of states) requireFilled(view.myself);
    const jobs = await Promise.all(masters.map((node) => runningJobsOf(node, nameOf)));
    const waits = jobs
      .flat()
      .map(
        ({ slots, source, target }) =>
          `waiting for the migration of slots ${slots} from ${nameOf(source)} to ${nameOf(target)}`,
      );
    const signature = await progressSignature(cluster, states);
    if (signature !== open.signature) {
      if (signature !== "" && open.signature !== "") waits.push("waiting for a key-by-key migration");
      open = { signature, sinceMs: monotonicMs() };
    }
    const isStable = signature === "" || monotonicMs() - open.sinceMs >= INTERRUPTED_AFTER_MS;
    if (waits.length === 0 && isStable) {
      const unfinished = unfinishedMoves(cluster, states, nameOf);
      return { view: await cluster.untilAgreed(), unfinished }; // a migration may have just finished
    }
    const text = [...new Set(waits)].join("\n");
    if (text !== "" && text !== printed) ui.printLine((printed = text));
    await cluster.pause(POLL_INTERVAL_MS);
  }
}

/** Returns "" if no slot is open. Includes the number of MIGRATE calls, because a large slot stays open for long. */
async function progressSignature(cluster: LiveCluster, states: readonly SlotStates[]): Promise<string> {
  const open = states.map(({ view }) => view.myself).filter(({ openSlots }) => openSlots.length > 0);
  const parts = open.map(async ({ id, openSlots }) => {
    const stats = await readInfo(cluster.node(id), "commandstats").catch(ignoreErrorReply);
    return [id, ...openSlots, attributesIn(stats, "cmdstat_migrate").get("calls")].join(" ");
  });
  return (await Promise.all(parts)).toSorted().join();
}

/** Returns the node's running imports and exports. Rejects if Redis keeps retrying an import. */
async function runningJobsOf(node: LiveNode, nameOf: NameOf): Promise<Omit<Job, "keysSent">[]> {
  const reply = await askIfSupported(node, "GETSLOTMIGRATIONS");
  if (reply !== undefined)
    return [
      ...jobsIn(reply, "EXPORT").map((job) => Object.assign(job, { source: node.id })),
      ...jobsIn(reply, "IMPORT"),
    ].filter(({ state }) => state === "active");
  const tasks = await activeTasksOf(node);
  const failing = tasks.find(
    ({ target, state, retries }) => target === node.id && state === "failed" && retries >= MAX_IMPORT_RETRIES,
  );
  if (failing === undefined) return tasks;
  throw new OperatorError(
    `${nameOf(node.id)} keeps failing to import slots ${failing.slots} from ${nameOf(failing.source)}: ${failing.message}. ` +
      `Fix the cause, or send CLUSTER MIGRATION CANCEL ID ${failing.name} to ${node.address}`,
  );
}

function unfinishedMoves(cluster: LiveCluster, states: readonly SlotStates[], nameOf: NameOf): SlotMove[] {
  const byId = new Map(states.map((each) => [each.view.myself.id, each]));
  const moves = new MoveList();
  // `fix` would close or assign a slot without the keys of a node that is down.
  const isWhole = states.every(
    ({ view }) =>
      view.nodes.every(isAlive) && countSlots(view.nodes.flatMap(({ slots }) => slots)) === SLOT_COUNT,
  );
  const tool = isWhole ? `${redisCliFor(cluster.entry.target)} --cluster fix` : "slotmesh doctor";
  for (const [id, own] of byId) {
    const refusal = (slot: number): OperatorError =>
      new OperatorError(
        `slot ${slot} of ${nameOf(id)} has an unfinished key-by-key migration: see ${tool} ${cluster.node(id).address}`,
      );
    for (const [slot, sourceId] of own.importing) {
      const source = byId.get(sourceId);
      if (source === undefined || !isOpenBetween(source, own, slot)) throw refusal(slot);
    }
    for (const [slot, targetId] of own.migrating) {
      const target = byId.get(targetId);
      if (target === undefined || !(isOpenBetween(own, target, slot) || isTakenBy(own, target, slot)))
        throw refusal(slot);
      moves.add(slot, id, targetId);
    }
  }
  return moves.toArray();
}
