// Collects the input of the checks from a running cluster or a standalone server.
import { identify } from "../../client/identify.ts";
import { addressText } from "../../client/address.ts";
import { CommandLink, withLink } from "../../client/command-link.ts";
import type { Target } from "../../client/resp-client.ts";
import type { Info } from "../../resp/info-fields.ts";
import type { Health } from "../health/health.ts";
import { errorReplyOf, ignoreNodeFailure, OperatorError } from "../../client/errors.ts";
import { measureHealth } from "../health/measure.ts";
import { isAlive, type LiveCluster, type LiveNode } from "../live-cluster.ts";
import { UserComparison } from "../users/comparison.ts";
import { ALL_SLOTS, type NodeLine, type NodeView, signatureOf } from "../node-view.ts";
import type { PlacedNode } from "../placement/model.ts";
import { domainNamesOf, placeNodes, zonesIn } from "../placement/survey.ts";
import { redisCliFor } from "../text/redis-cli.ts";
import { type NodeFacts, type OptionalRequest, type DoctorSurvey } from "./facts.ts";
import { NodeReader, TIMEOUT_MS } from "./node-reader.ts";
import { askMember, askUnconfirmed } from "./replica-types.ts";

/** The result of querying one node. `node` and `reader` are undefined if the query failed. */
interface Visit {
  readonly line: NodeLine;
  readonly facts: Omit<NodeFacts, keyof Position>;
  readonly node?: LiveNode;
  readonly reader?: NodeReader;
}

type Position = PlacedNode & Pick<NodeFacts, "address" | "hostname" | "domainName" | "slots" | "flags">;

/** Surveys a cluster repeatedly without repeating denied requests or an unchanged comparison of users. */
export class ClusterSurveyor {
  /** By node ID. */
  readonly #denied = new Map<string, Set<OptionalRequest>>();
  readonly #users = new UserComparison();

  /** @param cluster newly connected, because the survey uses the view that each connection starts with */
  async survey(cluster: LiveCluster): Promise<DoctorSurvey> {
    const { target, initialView } = cluster.entry;
    const members = initialView.nodes.filter(({ flags }) => !flags.has("handshake"));
    const visits = await Promise.all(members.map((line) => this.#visit(cluster, line)));
    const byId = new Map(visits.map((visit) => [visit.line.id, visit]));
    const [healths, zones, differingUsers] = await Promise.all([
      Promise.all(visits.map((visit) => readHealth(visit, byId.get(visit.line.masterId ?? "")))),
      readZones(visits, byId.get(cluster.entry.id)?.reader),
      this.#users.compare(
        visits.flatMap(({ node, reader }) => (node && reader?.userList ? [[node, reader.userList]] : [])),
      ),
    ]);
    const isSolo =
      cluster.isAlone && (await identify(cluster.entry).catch(ignoreNodeFailure))?.kind === "single";
    const lines = isSolo ? [{ ...initialView.myself, slots: [ALL_SLOTS] }] : members;
    const nameOf = domainNamesOf(lines);
    const nodes = Array.from(placeNodes(lines, zones, target.host), (placed, i): NodeFacts => {
      const { id, hostname, port, slots, flags } = lines[i]!;
      const host = hostname ?? placed.host;
      return {
        ...placed,
        ...visits[i]!.facts,
        address: host === "" ? id : addressText({ host, port }),
        hostname,
        domainName: nameOf(placed.domain) || "unknown",
        slots,
        flags,
        health: healths[i],
        differingUsers: differingUsers.get(id),
      };
    });
    const gaps = await Promise.all(
      visits.map(({ line, node }, i) =>
        askMember(nodes[i]!.address, node, byId.get(line.masterId ?? "")?.facts.info),
      ),
    );
    return { isCluster: true, nodes, typeGaps: gaps.flat(), ...accessOf(target) };
  }

  async #visit(cluster: LiveCluster, line: NodeLine): Promise<Visit> {
    const failed = (kind: "unreachable" | "denied", reason: string): Visit => ({
      line,
      facts: { failure: { kind, reason }, rejected: [] },
    });
    if (line.flags.has("noaddr")) return failed("unreachable", "the address is unknown");
    if (!this.#denied.has(line.id)) this.#denied.set(line.id, new Set());
    try {
      const node = await cluster.connectTo(line);
      const reader = new NodeReader(node, this.#denied.get(line.id)!);
      return {
        line,
        node,
        reader,
        facts: { ...(await reader.read(line)), view: summaryOf(node.initialView) },
      };
    } catch (error) {
      if (!(error instanceof OperatorError)) throw error;
      const reply = errorReplyOf(error);
      const isDenied = isAlive(line) && /^(NOAUTH|WRONGPASS|NOPERM|DENIED|ERR AUTH)\b/.test(reply ?? "");
      return failed(isDenied ? "denied" : "unreachable", reply ?? error.message);
    }
  }
}

/** Rejects with an OperatorError if the server cannot be read. */
export async function surveyServer(target: Target): Promise<DoctorSurvey> {
  const address = addressText(target);
  const readings = await withLink(CommandLink.open(target, TIMEOUT_MS, TIMEOUT_MS), (link) =>
    new NodeReader(link, new Set()).read(),
  );
  const { info } = readings;
  const domain = info?.get("availability_zone") || target.host;
  const node: NodeFacts = {
    ...readings,
    id: info?.get("run_id") ?? address,
    address,
    host: target.host,
    domain,
    domainName: domain,
    masterId: info?.get("master_host"),
    hasSlots: false,
    isAlive: true,
    slots: [],
    flags: new Set(),
  };
  return {
    isCluster: false,
    nodes: [node],
    typeGaps: await askUnconfirmed(target, info),
    ...accessOf(target),
  };
}

const accessOf = (target: Target): Pick<DoctorSurvey, "isAnonymous" | "redisCli"> => ({
  isAnonymous: target.password === undefined && !target.tls?.settings.certFile,
  redisCli: redisCliFor(target),
});

function summaryOf({ myself, nodes }: NodeView): NodeFacts["view"] {
  const members = nodes.filter(({ flags }) => !flags.has("handshake"));
  const suspects = members.filter(({ flags }) => flags.has("fail") || flags.has("fail?"));
  return {
    myself,
    signature: signatureOf({ myself, nodes: members }),
    memberIds: members.map(({ id }) => id),
    suspects: suspects.map(({ id }) => id),
  };
}

/** Only CLUSTER SHARDS has the zone of a node whose INFO is unavailable. */
async function readZones(
  visits: readonly Visit[],
  entry: NodeReader | undefined,
): Promise<Map<string, string>> {
  const isComplete = visits.every(({ facts }) => facts.info !== undefined);
  const zones = zonesIn(isComplete ? undefined : await entry?.ask("CLUSTER SHARDS").catch(() => undefined));
  for (const { line, facts } of visits) {
    const zone = facts.info?.get("availability_zone");
    if (zone) zones.set(line.id, zone);
  }
  return zones;
}

async function readHealth({ facts, reader }: Visit, master: Visit | undefined): Promise<Health | undefined> {
  const { info } = facts;
  const readAgain = async (): Promise<Info> => (await reader?.info().catch(() => undefined)) ?? info!;
  return info && (await measureHealth(info, master?.facts.info, readAgain));
}
