// Implements `slotmesh rebalance --database`: moves pinned databases to the masters that the operator has chosen.
import { OperatorError } from "../../client/errors.ts";
import { pinnedSlotOf } from "../../engine/pinned-slots.ts";
import { findNode, type LiveCluster } from "../live-cluster.ts";
import type { OperatorUi } from "../operator-ui.ts";
import { Capacity } from "./memory/capacity.ts";
import type { Options } from "./operation.ts";
import { mastersOf } from "./rebalance.ts";
import { SlotMoves } from "./slot-moves.ts";
import { MoveList, type SlotMove } from "./slot-plan.ts";
import { measureBytes, measureKeys, requireNoOpenSlots, type SlotSurvey, surveyCluster } from "./survey.ts";
import { databasesIn, ENABLE_PINNING, highestPinnedIn, readPinnedInfo } from "../pinned/databases.ts";

export async function moveDatabases(cluster: LiveCluster, options: Options, ui: OperatorUi): Promise<void> {
  const survey = await surveyCluster(cluster, ui);
  requireNoOpenSlots(survey);
  const planned = await planDatabaseMoves(cluster, survey, options);
  if (planned.length === 0) return ui.printLine("Each database is already on its chosen master.");
  const capacity = await Capacity.read(cluster, survey, options.allowEviction);
  await measureKeys(cluster, survey);
  const isAmple = capacity.isAmpleFor(planned);
  if (!isAmple) await measureBytes(cluster, survey);
  const plan = {
    moves: planned,
    notes: capacity.check(planned, survey.bytes),
    ...(!isAmple && { capacity }),
  };
  const moves = new SlotMoves(cluster, survey, await mastersOf(survey, options), ui, plan);
  await moves.check();
  if (await ui.confirm(moves.text, `Move ${moves.size}?`)) await moves.run();
}

async function planDatabaseMoves(
  cluster: LiveCluster,
  { nodes, masters, nameOf }: SlotSurvey,
  { databases }: Options,
): Promise<SlotMove[]> {
  const moves = new MoveList();
  for (const [database, name] of databases ?? []) {
    const target = await findNode(nodes, name);
    if (!masters.includes(target))
      throw new OperatorError(`${nameOf(target.id)} is not a running master: see slotmesh status`);
    const info = await readPinnedInfo(cluster.node(target.id));
    if (info !== undefined && highestPinnedIn(info) < database)
      throw new OperatorError(
        `${nameOf(target.id)} has no pinned database ${database}. Choose another master, or on a slotmesh node run: ${ENABLE_PINNING}`,
      );
    const source = masters.find(({ slots }) => databasesIn(slots).includes(database))!;
    if (source !== target) moves.add(pinnedSlotOf(database)!, source.id, target.id);
  }
  return moves.toArray();
}
