// Implements `slotmesh create`: forms a cluster from running, empty nodes of slotmesh, Redis or Valkey.
import { count } from "../../base/numbers.ts";
import { printableLine } from "../../base/printable.ts";
import { rangeText } from "../../base/slot-bitmap.ts";
import { type Address, addressText } from "../../client/address.ts";
import { OperatorError } from "../../client/errors.ts";
import type { Ask } from "../../client/link-pool.ts";
import { PASSWORD_ADVICE } from "../../cluster/bus/transport.ts";
import { resolveHost } from "../../io/dns.ts";
import { pollUntilMet } from "../../io/time/polling.ts";
import { isClusterOk } from "../../resp/info-fields.ts";
import type { OperatorUi } from "../operator-ui.ts";
import type { PlacedNode } from "../placement/model.ts";
import { findViolations } from "../placement/violations.ts";
import { infoAt, readCandidates, sendAll } from "./candidates.ts";
import { type Candidate, nextStage, type PlannedShard } from "./plan.ts";
import { planShards } from "./shards.ts";

/** The time allowed for the nodes to meet and agree. */
const FORMATION_WAIT = { intervalMs: 50, timeoutMs: 60_000 };
const RESUME = "Run the same command again to resume.";

export interface CreateOptions {
  /** The addresses as the user typed them. */
  readonly nodes: readonly Address[];
  /** Number of replicas per master. */
  readonly replicas: number;
}

export async function createCluster(ask: Ask, options: CreateOptions, ui: OperatorUi): Promise<void> {
  const addresses = await Promise.all(options.nodes.map(resolved));
  const candidates = await readCandidates(ask, addresses);
  const shards = planShards(candidates, options.replicas);
  if (shards.length === 0)
    throw new OperatorError(
      `a master with ${count(options.replicas, "replica")} needs ${options.replicas + 1} nodes: name more nodes, or lower --replicas`,
    );
  const first = nextStage(candidates, shards);
  if (first.kind === "done") return ui.printLine("The nodes already form this cluster.");
  if (first.kind === "conflict")
    throw new OperatorError(`${first.reason}: check the address, or start a new node in an empty directory`);
  if (!(await ui.confirm(planText(candidates, shards), "Create this cluster?"))) return;
  ui.interruptMessage = () => `Interrupted. ${RESUME}`;
  const timeoutError = (reason: string): Error => new OperatorError(`${reason}. ${RESUME}`);
  await pollUntilMet(() => advance(ask, addresses, options.replicas), FORMATION_WAIT, timeoutError);
  ui.printLine(`The cluster serves all slots with ${count(shards.length, "master")}.`);
}

async function resolved({ host, port }: Address): Promise<Address> {
  const ip = await resolveHost(host);
  if (ip === undefined) throw new OperatorError(`cannot resolve ${printableLine(host)}`);
  return { host: ip, port };
}

/** Performs the next stage. Returns the reason why the cluster is not ready, or undefined if it is. */
async function advance(
  ask: Ask,
  addresses: readonly Address[],
  replicas: number,
): Promise<string | undefined> {
  let candidates: Candidate[];
  try {
    candidates = await readCandidates(ask, addresses);
  } catch (error) {
    if (error instanceof OperatorError) return error.message; // a replica replies LOADING during its sync
    throw error;
  }
  const stage = nextStage(candidates, planShards(candidates, replicas));
  switch (stage.kind) {
    case "send":
      await sendAll(ask, stage.requests);
      return `the nodes cannot reach each other's bus ports, or refuse each other. ${PASSWORD_ADVICE}`;
    case "wait":
      return stage.reason;
    case "conflict":
      throw new OperatorError(`${stage.reason}: another tool has changed the nodes`);
    case "done":
      return await findFailing(ask, addresses);
    default:
      return stage satisfies never;
  }
}

async function findFailing(ask: Ask, addresses: readonly Address[]): Promise<string | undefined> {
  const infos = await Promise.all(addresses.map((address) => infoAt(ask, address, "CLUSTER", "INFO")));
  const failing = addresses.find((_, i) => !isClusterOk(infos[i]));
  return failing && `${addressText(failing)} reports cluster_state:fail`;
}

function planText(candidates: readonly Candidate[], shards: readonly PlannedShard[]): string {
  const nameOf = ({ address, domain }: Candidate): string =>
    addressText(address) + (domain === address.host ? "" : ` (${printableLine(domain)})`);
  const used = new Set(shards.flatMap(({ master, replicas }) => [master, ...replicas]));
  return [
    ...shards.map(({ master, replicas, slots }) =>
      [
        `slots ${rangeText(slots)}: master ${nameOf(master)}`,
        ...replicas.map((r) => `replica ${nameOf(r)}`),
      ].join(", "),
    ),
    ...candidates.filter((each) => !used.has(each)).map((each) => `${nameOf(each)} joins as a spare`),
    ...Array.from(warningsFor(shards), (text) => `Warning: ${text}`),
  ].join("\n");
}

function warningsFor(shards: readonly PlannedShard[]): Set<string> {
  const placed = ({ view, address, domain }: Candidate, master?: Candidate): PlacedNode => ({
    id: view.myself.id,
    host: address.host,
    domain,
    masterId: master?.view.myself.id,
    hasSlots: master === undefined,
    isAlive: true,
  });
  const nodes = shards.flatMap(({ master, replicas }) => [
    placed(master),
    ...replicas.map((replica) => placed(replica, master)),
  ]);
  return new Set(
    findViolations(nodes).map(({ kind, domain }) =>
      kind === "majority"
        ? `${printableLine(domain)} has half of the masters or more, so its loss stops the cluster.`
        : `${printableLine(domain)} has several nodes of one shard.`,
    ),
  );
}
