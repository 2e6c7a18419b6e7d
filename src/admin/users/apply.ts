// Implements `slotmesh acl apply`: gives every node of a cluster the users of an ACL file.
import { DEFAULT_USER } from "../../acl/users.ts";
import type { LiveCluster } from "../live-cluster.ts";
import type { OperatorUi } from "../operator-ui.ts";
import { count, countOf } from "../text/numbers.ts";
import { describeChanges, membersOf, Rollout } from "../settings/rollout.ts";
import type { Definitions } from "./definitions.ts";
import { changesBetween, type UserChange } from "./differences.ts";
import { NodeUsers, unsavedWarning } from "./node-users.ts";
import { checkPeerAccess, requireOperatorAccess } from "./safety.ts";

type Plan = ReadonlyMap<NodeUsers, readonly UserChange[]>;

/**
 * Continues with the other nodes if a node fails, and then rejects with an OperatorError that names the node.
 * @param alwaysSaves also save if no user changes, which completes a run that could not save
 */
export async function applyUsers(
  cluster: LiveCluster,
  wanted: Definitions,
  ui: OperatorUi,
  alwaysSaves: boolean,
): Promise<void> {
  const lines = membersOf(cluster);
  const rollout = new Rollout(lines.length);
  const nodes = await rollout.tryEach(lines, "skipped", async (line) =>
    NodeUsers.read(await cluster.connectTo(line)),
  );
  const plan: Plan = new Map(nodes.map((each) => [each, changesBetween(each.users, wanted, each.hasName)]));
  if ([...plan.values()].some((changes) => changes.length > 0)) {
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
      await execute(plan, rollout, ui);
  } else if (nodes.length > 0) {
    ui.printLine(`The users already match the file on ${countOf(nodes.length, lines.length, "node")}.`);
    if (alwaysSaves) await save(nodes, rollout, ui);
  }
  rollout.finish();
}

const describePlan = (plan: Plan): string[] =>
  describeChanges(
    new Map(Array.from(plan, ([{ node }, changes]) => [node.address, changes.map(({ text }) => text)])),
  );

async function execute(plan: Plan, rollout: Rollout, ui: OperatorUi): Promise<void> {
  ui.interruptMessage = () =>
    "Interrupted: some nodes may have the new users. Run the same command again with --yes.";
  const updated = await rollout.tryEach([...plan], "incomplete", async ([node, changes]) => {
    for (const change of changes) await node.apply(change);
    return node;
  });
  ui.printLine(`The users now match the file on ${count(updated.length, "node")}.`);
  await save(updated, rollout, ui);
}

async function save(nodes: readonly NodeUsers[], rollout: Rollout, ui: OperatorUi): Promise<void> {
  const unsaved = await rollout.tryEach(nodes, "not saved", async (each) =>
    (await each.save()) ? undefined : each.node.address,
  );
  if (unsaved.length > 0) ui.printLine(unsavedWarning(unsaved));
}
