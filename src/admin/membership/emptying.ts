// The parts that draining a node and draining a host have in common.
import { ignoreNodeFailure, OperatorError } from "../../client/errors.ts";
import type { OperatorUi } from "../operator-ui.ts";
import { isAlive, type LiveCluster } from "../live-cluster.ts";
import type { NodeLine, NodeView } from "../node-view.ts";
import type { Options } from "../reshard/operation.ts";
import { makePlan } from "../reshard/planning.ts";
import { mastersOf } from "../reshard/rebalance.ts";
import { SlotMoves } from "../reshard/slot-moves.ts";
import type { SlotMove } from "../reshard/slot-plan.ts";
import type { SlotSurvey } from "../reshard/survey.ts";
import { isValkey } from "../reshard/transfer/dialect.ts";
import { readSettings } from "../settings/node-settings.ts";

const SECRETS = ["requirepass", "masterauth", "cluster-bus-secret"];

/**
 * Plans to move all slots of these nodes to the other masters of the survey.
 * @param excluded masters that take no slots
 */
export async function planEmptying(
  cluster: LiveCluster,
  survey: SlotSurvey,
  ids: readonly string[],
  options: Options,
  ui: OperatorUi,
  excluded: readonly string[] = [],
): Promise<{ readonly moves: SlotMoves; readonly slotMoves: readonly SlotMove[] }> {
  const weights = new Map([...options.weights, ...ids.map((id) => [id, 0] as const)]);
  const masters = await mastersOf(survey, { ...options, weights }, (id) =>
    ids.includes(id) || excluded.includes(id) ? "give" : "take",
  );
  const plan = areEmptied(survey, ids)
    ? { moves: [], notes: [] }
    : await makePlan(cluster, survey, masters, options, ui);
  const moves = new SlotMoves(cluster, survey, masters, ui, plan);
  await moves.check();
  return { moves, slotMoves: plan.moves };
}

export const areEmptied = ({ nodes }: Pick<NodeView, "nodes">, ids: readonly string[]): boolean =>
  nodes.every(({ id, slots }) => !ids.includes(id) || slots.length === 0);

/** Throws if another node is down: it would miss CLUSTER FORGET, and later gossip the drained nodes back. */
export function requireAllAlive(others: readonly NodeLine[], { nameOf }: SlotSurvey, name: string): void {
  const absent = others.find((each) => !isAlive(each));
  if (absent === undefined) return;
  throw new OperatorError(
    `${nameOf(absent.id)} is down and would add ${name} back when it restarts: start it, or drain it first`,
  );
}

/**
 * Returns a warning for each leaving node that runs Valkey. Once per node timeout, Valkey 8.1 and later send MEET to
 * each Valkey node that has forgotten them. CLUSTER RESET would prevent that, but it also ends the redirects that
 * clients may still need. A longer timeout would be dangerous if the node later joins a cluster.
 */
export async function rejoinWarnings(
  cluster: LiveCluster,
  leaving: readonly NodeLine[],
  nameOf: (id: string) => string,
): Promise<string[]> {
  const live = leaving.filter(isAlive);
  const mayRejoin = await Promise.all(
    live.map((line) => cluster.connectTo(line).then(isValkey).catch(ignoreNodeFailure)),
  );
  return live
    .filter((_, i) => mayRejoin[i] === true)
    .map(
      ({ id }) =>
        `${nameOf(id)} is Valkey and may rejoin, unless you stop it within its cluster-node-timeout`,
    );
}

/** Prints the result of a drain, and the names of the secrets that the removed node or host keeps. */
export async function reportRemoval(
  cluster: LiveCluster,
  staying: readonly NodeLine[],
  name: string,
  ui: OperatorUi,
): Promise<void> {
  const member = staying.find(isAlive);
  const reading = member && cluster.connectTo(member).then((node) => readSettings(node, ...SECRETS));
  const settings = await reading?.catch(ignoreNodeFailure);
  const secrets =
    settings === undefined ? ["secrets, if any"] : SECRETS.filter((secret) => settings.get(secret));
  if (secrets.length > 0)
    ui.printLine(
      `${name} still has the cluster's ${secrets.join(", ")}. If its machine leaves your control, rotate each secret. ` +
        `Stop ${name} first, because it would keep accepting the old logins.`,
    );
  ui.printLine(`${name} has no slots and was removed from the cluster: it can be stopped.`);
}
