// Reports what the survey could not read, so that a missing finding is not mistaken for a passed check.
import { count } from "../../../base/numbers.ts";
import { numberIn } from "../../../resp/info-fields.ts";
import { type OptionalRequest, type DoctorSurvey } from "../facts.ts";
import { type Draft, listOf } from "./draft.ts";

/** The checks that depend on each request. */
const SUBJECTS: Readonly<Record<OptionalRequest, string>> = {
  INFO: "replication, memory, persistence and versions",
  "CLUSTER INFO": "the cluster state",
  "CLUSTER SHARDS": "the zones of nodes without INFO",
  "CONFIG GET": "settings, write quorums, save points and bus protection",
  "ACL LIST": "users and authentication",
};
const REQUESTS = Object.keys(SUBJECTS) as OptionalRequest[];

export function* checkCoverage({ isCluster, nodes }: DoctorSurvey): Iterable<Draft> {
  const restricted = nodes.filter(({ rejected }) => rejected.length > 0);
  for (const group of Map.groupBy(restricted, ({ rejected }) =>
    [...new Set(rejected)].toSorted().join(),
  ).values()) {
    const requests = REQUESTS.filter((request) => group[0]!.rejected.includes(request));
    const rules = requests.map((request) => `+${request.toLowerCase().replace(" ", "|")}`);
    yield {
      id: "not-checked",
      severity: "warning",
      message: `${count(group.length, "node")} rejected ${requests.join(", ")}. Not checked: ${requests.map((request) => SUBJECTS[request]).join("; ")}.`,
      remedy: `Connect as a user that has ${rules.join(" ")}.`,
      nodes: group,
    };
  }
  const denied = nodes.filter(({ failure }) => failure?.kind === "denied");
  yield {
    id: "not-checked",
    severity: "warning",
    message: `${count(denied.length, "node")} rejected the user, so only the placement was checked: ${listOf(
      denied.map(({ failure }) => failure!.reason),
      "; ",
    )}`,
    remedy: "Give all nodes the same users: slotmesh acl apply users.acl",
    nodes: denied,
  };
  const unseen = nodes.filter(
    ({ settings, certificateDays }) => numberIn(settings, "tls-port") > 0 && !certificateDays?.has("server"),
  );
  yield {
    id: "not-checked",
    severity: "warning",
    message: `The certificate of ${count(unseen.length, "node")} was not checked, because only a TLS handshake shows it.`,
    remedy: "Connect to the TLS port, with --tls.",
    nodes: unseen,
  };
  yield {
    id: "standalone",
    severity: "note",
    message: "Cluster mode is off, so only this server was checked.",
    remedy: "Run slotmesh doctor for each master and replica.",
    nodes: isCluster ? [] : nodes,
  };
}
