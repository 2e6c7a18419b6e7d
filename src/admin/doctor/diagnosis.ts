// Runs all checks on a survey. The checks are pure functions.
import { byNumber } from "../../base/numbers.ts";
import { printableLine } from "../../base/printable.ts";
import { locateDatabases } from "../pinned/databases.ts";
import { guaranteeLines } from "../text/guarantees.ts";
import { checkCapacity } from "./checks/capacity.ts";
import { checkCoverage } from "./checks/coverage.ts";
import { checkDatabases } from "./checks/databases.ts";
import { checkDrift } from "./checks/drift.ts";
import { checkElections } from "./checks/elections.ts";
import { withSafeRemedies } from "./checks/last-copies.ts";
import { withLostHosts } from "./checks/lost-hosts.ts";
import { checkPersistence } from "./checks/persistence.ts";
import { checkPlacement } from "./checks/placement.ts";
import { checkReplication } from "./checks/replication.ts";
import { checkSearch } from "./checks/search.ts";
import { checkSecurity } from "./checks/security.ts";
import { checkTopology } from "./checks/topology.ts";
import type { DoctorSurvey } from "./facts.ts";
import { type Domain, type Finding, FINDING_IDS, type Report, SEVERITIES } from "./model.ts";

const CHECKS = [
  checkTopology,
  checkElections,
  checkPlacement,
  checkReplication,
  checkDatabases,
  checkCapacity,
  checkPersistence,
  checkSecurity,
  checkSearch,
  checkDrift,
  checkCoverage,
];

/** All text in the report is safe to print. */
export function diagnose(survey: DoctorSurvey): Report {
  const sorted = {
    ...survey,
    nodes: survey.nodes.toSorted((a, b) => byNumber.compare(a.address, b.address)),
  };
  const drafts = CHECKS.flatMap((check) => Array.from(check(sorted))).filter(({ nodes }) => nodes.length > 0);
  const findings = withSafeRemedies(withLostHosts(sorted, drafts))
    .map(({ id, severity, message, remedy, nodes }): Finding => ({
      id,
      severity,
      message: printableLine(message),
      remedy: printableLine(remedy),
      nodes: [...new Set(nodes.map(({ address }) => printableLine(address)))],
    }))
    .toSorted((a, b) => rankOf(a) - rankOf(b));
  const databases = locateDatabases(
    survey.nodes.map(({ id, slots, info }) => ({ id: printableLine(id), slots, info })),
  );
  return {
    ok: findings.every(({ severity }) => severity !== "serious"),
    findings,
    guarantees: guaranteesOf(survey),
    domains: domainsOf(sorted),
    ...(databases && { databases }),
  };
}

const rankOf = ({ id, severity }: Finding): number =>
  SEVERITIES.indexOf(severity) * FINDING_IDS.length + FINDING_IDS.indexOf(id);

function guaranteesOf({ nodes, isCluster }: DoctorSurvey): string[] {
  const valuesOf = (name: string): string[] => nodes.flatMap(({ settings }) => settings?.get(name) ?? []);
  const followsRedisRules =
    valuesOf("async-replication").length === 0 ||
    nodes.some(
      ({ hasSlots, settings, info }) =>
        info?.get("in_sync_rules") === "redis" || (hasSlots && settings?.has("async-replication") === false),
    );
  return valuesOf("appendonly").length === 0 ? [] : guaranteeLines(valuesOf, isCluster, followsRedisRules);
}

function domainsOf({ nodes }: DoctorSurvey): Domain[] {
  return Array.from(Map.groupBy(nodes, ({ domain }) => domain).values(), (members): Domain => ({
    name: printableLine(members[0]!.domainName),
    nodes: members.map(({ id, address, masterId }) => ({
      id: printableLine(id),
      address: printableLine(address),
      role: masterId === undefined ? "master" : "replica",
    })),
  })).toSorted((a, b) => byNumber.compare(a.name, b.name));
}
