// Finds peers whose address has changed by resolving their announced hostnames. A peer that moves alone
// connects to the other nodes, which learn its address from that connection. If all nodes move, no node knows
// where to connect, and only the names remain.
//
// A resolved address is only a candidate. It replaces the known address after a probe (probes.ts).
import { addressKey, type ClusterNode, hasNoAddress } from "../node.ts";
import type { StepContext } from "../step-context.ts";
import { startProbes } from "./probes.ts";

/** A peer is unreachable after this long without a link. A peer at its known address connects sooner. */
const UNLINKED_MS = 200;
/** A peer with a link is unreachable after this long without a reply. */
const UNANSWERED_MS = 1000;
/** The delay between two lookups of a name starts at the first value and doubles up to the second. */
const FIRST_RETRY_MS = 250;
const MAX_RETRY_MS = 5000;

export function isUnreachable({ nowMs }: StepContext, node: ClusterNode): boolean {
  if (hasNoAddress(node)) return true;
  return node.pingSentAtMs !== 0 && nowMs - node.pingSentAtMs >= (node.linkUp ? UNANSWERED_MS : UNLINKED_MS);
}

const unreachableWithName = (step: StepContext): ClusterNode[] =>
  step.state.peers().filter((node) => node.hostname !== "" && isUnreachable(step, node));

/** Requests the lookups that are due. Peers with the same name share one lookup. */
export function resolveHostnames(step: StepContext): void {
  const { lookups } = step.state;
  const names = new Set(unreachableWithName(step).map(({ hostname }) => hostname));
  for (const [name, { dueAtMs }] of lookups)
    if (!names.has(name) && step.nowMs >= dueAtMs) lookups.delete(name);
  for (const name of names) {
    const last = lookups.get(name);
    if (last !== undefined && step.nowMs < last.dueAtMs) continue;
    const retryMs = last === undefined ? FIRST_RETRY_MS : Math.min(2 * last.retryMs, MAX_RETRY_MS);
    lookups.set(name, { retryMs, dueAtMs: Infinity });
    step.do({ type: "resolve", name });
  }
}

/** Probes the addresses of a name for each peer with that name that is still unreachable. */
export function onResolved(step: StepContext, name: string, ips: readonly string[]): void {
  const { state } = step;
  const lookup = state.lookups.get(name);
  if (lookup === undefined) return;
  state.lookups.set(name, { ...lookup, dueAtMs: step.nowMs + lookup.retryMs });
  if (ips.length === 0) return step.log("verbose", `Cannot resolve the announced hostname ${name}`);
  const responding = state.peers().filter((node) => node.linkUp && node.pingSentAtMs === 0);
  const taken = new Set(responding.map(addressKey));
  for (const node of unreachableWithName(step)) {
    if (node.hostname !== name) continue;
    const busPort = node.busPort || state.myself.busPort; // other servers save a NOADDR node without ports
    const candidates = ips.map((ip) => ({ ip, busPort })).filter((one) => !taken.has(addressKey(one)));
    startProbes(step, node, candidates);
  }
}
