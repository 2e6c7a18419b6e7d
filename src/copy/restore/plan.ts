// Formats the plan of a restore.
import { count, librariesText, sizeText } from "../../base/numbers.ts";
import { type Deployment, deploymentText } from "../deployment.ts";
import type { StoredSource } from "../model.ts";
import { skippedLines } from "../omissions.ts";
import type { Selection } from "../selection.ts";
import type { SourceCheck } from "./source-check.ts";

export function planLines(
  source: StoredSource,
  target: Deployment,
  selection: Selection,
  check: SourceCheck,
): string[] {
  const { keys, expiredKeys, libraries, bytes } = check.needs;
  const functions = libraries.size > 0 ? ` and ${librariesText(libraries.size)}` : "";
  const lines = [
    `Source: ${source.description}`,
    `Target: ${deploymentText(target)}`,
    `Restore ${count(keys - expiredKeys, "key")} (${sizeText(bytes)})${functions}.`,
    ...selection.databaseLines(),
  ];
  for (const [database, selected] of check.keysByDatabase) {
    const mapped = selection.targetDatabase(database);
    lines.push(
      `  database ${database} to database ${mapped}: ${count(selected, "key")} selected, ${source.pointOf(database)}`,
    );
  }
  const leftOut = (number: number, reason: string): void => {
    if (number > 0) lines.push(`Leave out ${count(number, "key")}: ${reason}.`);
  };
  leftOut(check.unselectedKeys, "not selected");
  leftOut(expiredKeys, "expired");
  for (const [description, number] of check.skippedTypes) leftOut(number, description);
  if (!selection.includesLibraries) lines.push("Leave out all function libraries, because of --match.");
  return [...lines, ...skippedLines(check.omissions.counts, "Leave out")];
}
