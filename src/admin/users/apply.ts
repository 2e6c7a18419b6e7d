// Implements `slotmesh acl apply`: gives every node of a cluster the users of an ACL file.
import { DEFAULT_USER } from "../../acl/users.ts";
import { count, countOf } from "../../base/numbers.ts";
import { DEFAULT_RULES, USERS } from "../../config/shared/entries.ts";
import { type LiveCluster, LiveNode } from "../live-cluster.ts";
import type { OperatorUi } from "../operator-ui.ts";
import { describeChanges, type IfUnchanged, membersOf, Rollout } from "../settings/rollout.ts";
import { SharedChange } from "../settings/shared.ts";
import { type Definitions, replacementRules } from "./definitions.ts";
import { changesBetween, type UserChange } from "./differences.ts";
import { NodeUsers, unsavedText } from "./node-users.ts";
import { checkPeerAccess, requireOperatorAccess } from "./safety.ts";

type Plan = ReadonlyMap<NodeUsers, readonly UserChange[]>;

/**
 * Continues with the other nodes if a node fails, and then rejects with an OperatorError that names the node.
 */
export async function applyUsers(
  cluster: LiveCluster,
  wanted: Definitions,
  ui: OperatorUi,
  ifUnchanged: IfUnchanged,
): Promise<void> {
  const lines = membersOf(cluster);
  const rollout = new Rollout(lines.length);
  const nodes = await rollout.tryEach(lines, "skipped", async (line) =>
    NodeUsers.read(await cluster.connectTo(line)),
  );
  const plan: Plan = new Map(nodes.map((each) => [each, changesBetween(each.users, wanted, each.hasName)]));
  if ([...plan.values()].some((changes) => changes.length > 0)) {
    await Promise.all(nodes.map((each) => each.requireDatabaseRules(wanted)));
    await Promise.all(nodes.map((each) => requireOperatorAccess(each, wanted)));
    const hasReplicas = lines.some(({ masterId }) => masterId !== undefined);
    const notes = await checkPeerAccess(nodes, wanted, hasReplicas);
    if (!wanted.has(DEFAULT_USER)) notes.push("The default user is not in the file, and stays as it is.");
    if (
      await ui.confirm(
        [...describePlan(plan), ...rollout.failures, ...notes].join("\n"),
        "Apply these changes?",
      )
    )
      await execute(cluster, plan, wanted, rollout, ui);
  } else if (nodes.length > 0) {
    ui.printLine(`The users already match the file on ${countOf(nodes.length, lines.length, "node")}.`);
    if (ifUnchanged !== "nothing") {
      const shared = await reserve(cluster, nodes);
      await shared.store(entriesOf(wanted), rollout);
      if (ifUnchanged === "save") await save(nodes, shared, rollout);
      shared.report(rollout);
    }
  }
  rollout.finish();
}

const describePlan = (plan: Plan): string[] =>
  describeChanges(
    new Map(Array.from(plan, ([{ node }, changes]) => [node.address, changes.map(({ text }) => text)])),
  );

const reserve = ({ entry }: LiveCluster, nodes: readonly NodeUsers[]): Promise<SharedChange> =>
  SharedChange.reserve(
    nodes.map(({ node }) => node),
    entry.initialView,
  );

function entriesOf(wanted: Definitions): Map<string, string[]> {
  const linesOf = (isDefault: boolean): string[] =>
    [...wanted]
      .filter(([name]) => (name === DEFAULT_USER) === isDefault)
      .map(([name, user]) => [name].concat(replacementRules(user, () => true)).join(" "));
  const entries = new Map([[USERS, linesOf(false)]]);
  return wanted.has(DEFAULT_USER) ? entries.set(DEFAULT_RULES, linesOf(true)) : entries;
}

/** A node that stores the cluster's state changes its users itself, so concurrent runs cannot mix their files. */
async function execute(
  cluster: LiveCluster,
  plan: Plan,
  wanted: Definitions,
  rollout: Rollout,
  ui: OperatorUi,
): Promise<void> {
  ui.interruptMessage = () =>
    "Interrupted: some nodes may have the new users. Run the same command again with --yes.";
  const shared = await reserve(cluster, [...plan.keys()]);
  await shared.store(entriesOf(wanted), rollout);
  const updated = await rollout.tryEach([...plan], "incomplete", async ([each, changes]) => {
    const { node } = each;
    if (shared.hasStored(node)) return each;
    if (!shared.nodes.includes(node)) return await each.applyAll(changes);
    if (shared.isAgreed) return undefined;
    // The node may have applied the users, or closed the connection because of their size.
    node.close();
    cluster.add(await LiveNode.open(node.target, node.replyTimeoutMs));
    const now = await NodeUsers.read(cluster.node(node.id));
    return await now.applyAll(changesBetween(now.users, wanted, now.hasName));
  });
  ui.printLine(`The users now match the file on ${count(updated.length, "node")}.`);
  await save(updated, shared, rollout);
  shared.report(rollout);
}

async function save(nodes: readonly NodeUsers[], shared: SharedChange, rollout: Rollout): Promise<void> {
  const unsaved = await rollout.tryEach(nodes, "not saved", async (each) =>
    shared.isKeptBy(each.node) || (await each.save()) ? undefined : each.node.address,
  );
  if (unsaved.length > 0) rollout.shortfalls.push(unsavedText(unsaved));
}
