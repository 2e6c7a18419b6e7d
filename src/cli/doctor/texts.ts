// Formats the report of `slotmesh doctor` for a terminal.
import type { Finding, Report, Severity } from "../../admin/doctor/model.ts";
import { locationLines } from "../../admin/pinned/location.ts";
import { count } from "../../base/numbers.ts";
import { inColour } from "../../io/terminal.ts";

const COLOURS = { serious: "red", warning: "yellow", note: "cyan" } as const;
/** `--json` has all nodes. */
const MAX_NODES_SHOWN = 8;

export function reportText({ ok, findings, guarantees, domains, databases = [] }: Report): string {
  const total = (wanted: Severity): number => findings.filter(({ severity }) => severity === wanted).length;
  const verdict = ok ? "nothing serious" : count(total("serious"), "serious finding");
  const members = domains.flatMap(({ nodes }) => nodes);
  const addressOf = (id: string): string => members.find((node) => node.id === id)!.address;
  const scope = `${count(members.length, "node")} in ${count(domains.length, "failure domain")}`;
  const others = `${count(total("warning"), "warning")}, ${count(total("note"), "note")}`;
  const summary = `${scope}: ${inColour(verdict, ok ? "green" : "red")}, ${others}\n`;
  return [...findings.map(findingText), ...locationLines(databases, addressOf), ...guarantees, summary].join(
    "\n",
  );
}

function findingText({ id, severity, message, remedy, nodes }: Finding): string {
  const more = nodes.length > MAX_NODES_SHOWN ? ` and ${nodes.length - MAX_NODES_SHOWN} more` : "";
  return [
    `${inColour(severity, COLOURS[severity])} ${inColour(id, "bold")}`,
    `  ${message}`,
    `  nodes:  ${nodes.slice(0, MAX_NODES_SHOWN).join(", ")}${more}`,
    `  remedy: ${remedy}\n`,
  ].join("\n");
}
