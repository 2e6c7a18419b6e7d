// Implements `slotmesh acl apply`: gives every node of a cluster the users of an ACL file.
import { DEFAULT_USER } from "../../acl/users.ts";
import type { LiveCluster } from "../live-cluster.ts";
import { OperatorError } from "../operator-error.ts";
import type { Dialogue } from "../dialogue.ts";
import { count, countOf } from "../counts.ts";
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
  dialogue: Dialogue,
  alwaysSaves: boolean,
): Promise<void> {
  const lines = cluster.entry.initialView.nodes
    .filter(({ flags }) => !flags.has("handshake"))
    .toSorted((a, b) => a.ip.localeCompare(b.ip) || a.port - b.port);
  const failures: string[] = [];
  const nodes = await tryEach(lines, failures, "skipped", async (line) =>
    NodeUsers.read(await cluster.connectTo(line)),
  );
  const plan: Plan = new Map(nodes.map((each) => [each, changesBetween(each.users, wanted, each.hasName)]));
  if ([...plan.values()].some((changes) => changes.length > 0)) {
    await Promise.all(nodes.map((each) => requireOperatorAccess(each, wanted)));
    const hasReplicas = lines.some(({ masterId }) => masterId !== undefined);
    const notes = await checkPeerAccess(nodes, wanted, hasReplicas);
    if (!wanted.has(DEFAULT_USER)) notes.push("The default user is not in the file, and stays as it is.");
    if (
      await dialogue.confirm(
        [...describePlan(plan), ...failures, ...notes].join("\n"),
        "Apply these changes?",
      )
    )
      await execute(plan, failures, dialogue);
  } else if (nodes.length > 0) {
    dialogue.printLine(`The users already match the file on ${countOf(nodes.length, lines.length, "node")}.`);
    if (alwaysSaves) await save(nodes, failures, dialogue);
  }
  if (failures.length > 0)
    throw new OperatorError(
      [
        `failed on ${countOf(failures.length, lines.length, "node")}:`,
        ...failures,
        "Fix the cause, then run the same command again with --yes.",
      ].join("\n"),
    );
}

/** Lists each distinct change once, with its nodes unless it applies to all of them. */
function describePlan(plan: Plan): string[] {
  const addressesByText = new Map<string, string[]>();
  for (const [{ node }, changes] of plan)
    for (const { text } of changes)
      addressesByText.set(text, [...(addressesByText.get(text) ?? []), node.address]);
  return Array.from(addressesByText, ([text, addresses]) =>
    addresses.length === plan.size ? `  ${text}` : `  ${text} (on ${addresses.join(", ")})`,
  );
}

async function execute(plan: Plan, failures: string[], dialogue: Dialogue): Promise<void> {
  dialogue.interruptMessage = () =>
    "Interrupted: some nodes may have the new users. Run the same command again with --yes.";
  const updated = await tryEach([...plan], failures, "incomplete", async ([node, changes]) => {
    for (const change of changes) await node.apply(change);
    return node;
  });
  dialogue.printLine(`The users now match the file on ${count(updated.length, "node")}.`);
  await save(updated, failures, dialogue);
}

async function save(nodes: readonly NodeUsers[], failures: string[], dialogue: Dialogue): Promise<void> {
  const unsaved = await tryEach(nodes, failures, "not saved", async (each) =>
    (await each.save()) ? undefined : each.node.address,
  );
  if (unsaved.length > 0) dialogue.printLine(unsavedWarning(unsaved));
}

/** Runs `work` on all items concurrently and returns the results. Adds each OperatorError to `failures`. */
async function tryEach<Item, Result>(
  items: readonly Item[],
  failures: string[],
  label: string,
  work: (item: Item) => Promise<Result | undefined>,
): Promise<Result[]> {
  const results: Result[] = [];
  for (const outcome of await Promise.allSettled(items.map(work))) {
    if (outcome.status === "rejected") {
      if (!(outcome.reason instanceof OperatorError)) throw outcome.reason;
      failures.push(`  ${label}: ${outcome.reason.message}`);
    } else if (outcome.value !== undefined) results.push(outcome.value);
  }
  return results;
}
