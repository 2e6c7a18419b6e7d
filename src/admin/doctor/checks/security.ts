// Checks certificates, and the authentication of clients, replicas and the cluster bus.
import { count } from "../../../base/numbers.ts";
import { isLoopbackBind } from "../../../io/serving/addresses.ts";
import type { NodeFacts, DoctorSurvey } from "../facts.ts";
import { type Draft, listOf, subject } from "./draft.ts";

/** A certificate is reported when fewer whole days than these are left. */
const WARNING_DAYS = 30;
const SERIOUS_DAYS = 7;

const CERTIFICATES = [
  ["server", "server certificate", "tls-cert-file"],
  ["client", "client certificate", "tls-client-cert-file"],
  ["ca", "CA certificate", "tls-ca-cert-file"],
] as const;

/** Without the settings, the node's address is the only evidence. */
const listensBeyondLoopback = ({ settings, host }: NodeFacts): boolean =>
  !(settings?.get("bind") ?? host).split(" ").every(isLoopbackBind);

/** True if the node has no plaintext port, and its TLS port admits only clients with a certificate. */
const requiresCertificate = ({ settings }: NodeFacts): boolean =>
  settings?.get("port") === "0" && settings.get("tls-auth-clients") === "yes";

/** True if a client on another machine must log in, or is refused by protected mode. */
const refusesAnonymousRemotes = ({ openUsers, settings }: NodeFacts): boolean =>
  openUsers !== undefined && (!openUsers.includes("default") || settings?.get("protected-mode") === "yes");

export function* checkSecurity(survey: DoctorSurvey): Iterable<Draft> {
  yield* checkCertificates(survey.nodes);
  yield* checkNames(survey.nodes);
  yield* checkClients(survey);
  if (survey.isCluster) yield* checkPeers(survey.nodes);
}

function* checkCertificates(nodes: readonly NodeFacts[]): Iterable<Draft> {
  for (const [role, name, directive] of CERTIFICATES) {
    const daysOf = ({ certificateDays }: NodeFacts): number => certificateDays?.get(role) ?? Infinity;
    const expiring = nodes.filter((node) => daysOf(node) < WARNING_DAYS);
    for (const [isUrgent, group] of Map.groupBy(expiring, (node) => daysOf(node) < SERIOUS_DAYS)) {
      const days = Math.min(...group.map(daysOf));
      const when =
        days < 0 ? "has expired" : `expires in ${days === 0 ? "less than a day" : count(days, "day")}`;
      yield {
        id: "certificate-expiring",
        severity: isUrgent ? "serious" : "warning",
        message: `The ${name} of ${count(group.length, "node")} ${when}${group.some((node) => daysOf(node) > days) ? " at the earliest" : ""}. New TLS connections fail with an expired certificate.`,
        remedy: `Renew the certificate in ${directive}${role === "ca" ? ", or the intermediate in the node's certificate file" : ""}. slotmesh reloads the file by itself; Redis and Valkey reload it on CONFIG SET ${directive}.`,
        nodes: group,
      };
    }
  }
}

/** Returns the name or address to which the cluster redirects clients. */
const endpointOf = ({ settings, hostname, host }: NodeFacts): string =>
  (settings?.get("cluster-preferred-endpoint-type") === "hostname" && hostname) || host;

/**
 * Nodes do not verify names, so only clients notice a wrong certificate. It is serious if another node's
 * certificate fits better. Otherwise the clients probably verify no name, or a common one.
 */
function* checkNames(nodes: readonly NodeFacts[]): Iterable<Draft> {
  const checked = nodes.filter(({ certifiedNames }) => certifiedNames !== undefined);
  const isValid = (node: NodeFacts): boolean => node.certifiedNames!.includes(endpointOf(node));
  const hasOwnName = ({ certifiedNames }: NodeFacts): boolean => certifiedNames!.length > 0;
  const isSerious = (node: NodeFacts): boolean => checked.some(hasOwnName(node) ? isValid : hasOwnName);
  for (const [isOutlier, group] of Map.groupBy(
    checked.filter((node) => !isValid(node)),
    isSerious,
  ))
    yield {
      id: "certificate-mismatch",
      severity: isOutlier ? "serious" : "warning",
      message: `The certificate of ${count(group.length, "node")} is not valid for ${listOf(group.map(endpointOf))}. Clients that verify names cannot connect.`,
      remedy: isOutlier
        ? "Give each machine its own certificate in tls-cert-file, with that name or address in subjectAltName."
        : "Add the name or address to subjectAltName, or change cluster-preferred-endpoint-type. If all clients verify one common name, pass it to doctor in --sni.",
      nodes: group,
    };
}

function* checkClients({ nodes, isAnonymous, isCluster }: DoctorSurvey): Iterable<Draft> {
  // Without ACL LIST, the survey's own connection shows whether the default user is open.
  const openUsersOf = ({ openUsers, failure }: NodeFacts): readonly string[] =>
    openUsers ?? (isAnonymous && failure === undefined ? ["default"] : []);
  const exposureOf = (node: NodeFacts): "local" | "default" | "named" => {
    const isDefaultOpen = openUsersOf(node).includes("default");
    const isProtected = isDefaultOpen && node.settings?.get("protected-mode") === "yes";
    if (isProtected || !listensBeyondLoopback(node)) return "local";
    return isDefaultOpen ? "default" : "named";
  };
  const open = nodes.filter((node) => openUsersOf(node).length > 0 && !requiresCertificate(node));
  for (const [exposure, group] of Map.groupBy(open, exposureOf))
    yield {
      id: "no-authentication",
      severity: ({ local: "note", named: "warning", default: "serious" } as const)[exposure],
      message: `${subject(group, "node", "accepts", "accept")} ${exposure === "local" ? "local" : "remote"} clients without a password, as user ${listOf(group.flatMap(openUsersOf))}.`,
      remedy: isCluster
        ? "Give the clients and the nodes (masteruser, masterauth) credentials first. Then require them: slotmesh acl apply users.acl"
        : "Give the clients and the replicas credentials first. Then require them with requirepass or ACL SETUSER.",
      nodes: group,
    };
}

function* checkPeers(nodes: readonly NodeFacts[]): Iterable<Draft> {
  const configured = nodes.filter(({ settings }) => settings !== undefined);
  const exposed = configured.filter(
    (node) =>
      listensBeyondLoopback(node) &&
      node.settings!.get("tls-cluster") !== "yes" &&
      !node.settings!.get("cluster-bus-secret") &&
      !(node.settings!.get("cluster-bus-port-protected-mode") === "yes" && refusesAnonymousRemotes(node)),
  );
  const canSign = nodes.every(({ settings }) => settings?.has("cluster-bus-secret") ?? true);
  yield {
    id: "bus-unprotected",
    severity: "warning",
    message: `${subject(exposed, "node", "accepts", "accept")} any peer on the cluster bus. Such a peer can take over slots.`,
    remedy: `Open the bus port only to the nodes, and ${canSign ? "run: slotmesh config set cluster-bus-secret SECRET" : "enable tls-cluster."}`,
    nodes: exposed,
  };
  const logsInByCertificate = ({ settings }: NodeFacts): boolean =>
    settings?.get("tls-replication") === "yes" && (settings.get("tls-auth-clients-user") ?? "off") !== "off";
  const hasReplicas = nodes.some(({ masterId }) => masterId !== undefined);
  const lockedOut = configured.filter(
    (node) =>
      node.settings!.get("masterauth") === "" &&
      node.openUsers?.includes("default") === false &&
      !logsInByCertificate(node),
  );
  yield {
    id: "no-masterauth",
    severity: "warning",
    message: `${subject(lockedOut, "node", "requires", "require")} a password but cannot present one. A master without masterauth cannot replicate after a failover.`,
    remedy: "Run slotmesh config set masterauth PASSWORD, and set masteruser if the default user is off.",
    nodes: hasReplicas ? lockedOut : [],
  };
}
