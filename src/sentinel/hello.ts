// Processes hello messages, through which the sentinels of a master discover each other and learn about
// failovers. When two sentinels disagree about the master's address, the higher configuration epoch wins.
import { type Address, formatHostPort, type Master, type Peer } from "./instance.ts";
import { disconnect } from "./connections.ts";
import { parseEpoch, raiseEpoch } from "./election.ts";
import { switchMaster, queueReconfigScript } from "./failover.ts";
import { addPeer, beginConfigEpoch, removePeer } from "./masters.ts";
import { currentAddress } from "./phase.ts";
import { signingPassword } from "./signing-password.ts";
import { type HelloRefusal, withoutSignature } from "./signed-hellos.ts";
import { parseAddress, type SentinelState } from "./state.ts";
import type { StepContext } from "./step-context.ts";

const FIELDS = 8;
const ID = /^[0-9a-f]{40}$/i;
/**
 * Maximum number of known sentinels per master. Any client can publish hellos, so the list must be bounded.
 */
const MAX_SENTINELS = 128;
const REFUSALS: Readonly<Record<Exclude<HelloRefusal, "duplicate">, string>> = {
  unsigned:
    "it is not signed. All sentinels need the same password. While the set has sentinels of Redis or " +
    "of the previous release, set 'sentinel-signed-hellos no'",
  signature: "its signature is wrong. All sentinels need the same sentinel-pass, requirepass or auth-pass",
  clock: "it is a replay, or the sender's clock differs by more than a minute",
};

interface Hello {
  readonly id: string;
  readonly address: Address;
  readonly epoch: number;
  readonly master: Master;
  readonly masterAddress: Address;
  readonly configEpoch: number;
}

/**
 * Parses a hello. Returns undefined if it is malformed, is about an unmonitored master, or came from this
 * sentinel.
 */
function readHello(state: SentinelState, text: string): Hello | undefined {
  const fields = text.split(",", FIELDS + 1);
  const [host = "", port = "", id = "", epochText = "", name = "", ...rest] = fields;
  const [masterHost = "", masterPort = "", configEpochText = ""] = rest;
  const master = state.masters.get(name);
  if (fields.length !== FIELDS || master === undefined || id === state.id || !ID.test(id)) return undefined;
  const address = parseAddress(state, host, port);
  const masterAddress = parseAddress(state, masterHost, masterPort);
  const epoch = parseEpoch(epochText);
  const configEpoch = parseEpoch(configEpochText);
  if (typeof address === "string" || typeof masterAddress === "string") return undefined;
  if (epoch === undefined || configEpoch === undefined) return undefined;
  return { id, address, epoch, master, masterAddress, configEpoch };
}

/**
 * Handles a hello message.
 * @param text `ip,port,id,current-epoch,master-name,master-host,master-port,master-config-epoch`, which may
 * be signed (signed-hellos.ts)
 */
export function handleHello(step: StepContext, text: string): void {
  const { state, nowMs } = step;
  const hello = readHello(state, state.signedHellos?.isRequired === true ? withoutSignature(text) : text);
  if (hello === undefined || !admitHello(step, hello, text)) return;
  const { id, address, epoch, master, masterAddress: current, configEpoch } = hello;
  if (!master.sentinels.has(id) && master.sentinels.size >= MAX_SENTINELS) return;
  const peer = addOrUpdatePeer(step, master, id, address);
  peer.lastHelloAtMs = nowMs;
  if (epoch > state.currentEpoch) raiseEpoch(step, master, epoch);
  // The master's hostname must be resolved before addresses can be compared. Start the lookup and ignore the
  // master's address for now: the sender repeats it in its next hello.
  if (state.ipOf(current) === "") return step.addEffect({ type: "resolve", host: current.host });
  if (isNewer(step, master, id, current, configEpoch)) {
    if (configEpoch > master.configEpoch) beginConfigEpoch(master, configEpoch);
    step.save();
    // The newer configuration overrides any failover that this sentinel has in progress, even if the
    // configuration names the original master.
    const before = currentAddress(master);
    if (!state.isSame(before, current)) {
      step.emitInstanceEvent("warning", "+config-update-from", peer);
      switchMaster(step, master, before, current);
      queueReconfigScript(step, master, "observer", before, current);
    }
  }
}

/** Applies `sentinel-signed-hellos`. Returns false if the hello must be ignored. */
function admitHello(step: StepContext, { id, address, master }: Hello, text: string): boolean {
  const { state } = step;
  const password = signingPassword(state, master);
  if (state.signedHellos?.isRequired !== true || password === "") return true;
  const known = master.sentinels.get(id);
  const isKnown = known !== undefined && state.isSame(known.address, address);
  const refusal = state.signedHellos.check(password, text, `${id},${master.name}`, isKnown);
  if (refusal === undefined) return true;
  if (refusal !== "duplicate") {
    const sender = formatHostPort(address.host, address.port);
    step.warnOccasionally(
      refusal,
      `Ignoring a hello about ${master.name} in the name of ${sender}: ${REFUSALS[refusal]}`,
    );
  }
  return false;
}

/**
 * Returns true if the configuration in a hello supersedes this sentinel's configuration. The higher epoch
 * wins.
 *
 * Two configurations can have the same epoch if failovers are forced on two sentinels at the same time. The
 * higher sentinel ID then wins. However, the master's address from before the failover never wins a tie. A
 * sentinel that reports the old address with the new epoch has lost its state in the middle of the failover.
 */
function isNewer(
  step: StepContext,
  master: Master,
  id: string,
  address: Address,
  configEpoch: number,
): boolean {
  const { state } = step;
  if (configEpoch !== master.configEpoch || configEpoch === 0) return configEpoch > master.configEpoch;
  const before = currentAddress(master);
  if (master.formerAddress !== undefined && state.isSame(master.formerAddress, address)) return false;
  return id > state.id && state.ipOf(before) !== "" && !state.isSame(before, address);
}

/** Returns the sentinel with this ID, after adding it or updating its address if necessary. */
function addOrUpdatePeer(step: StepContext, master: Master, id: string, address: Address): Peer {
  const { state, nowMs } = step;
  const known = master.sentinels.get(id);
  if (known !== undefined && state.isSame(known.address, address)) return known;
  step.save();
  if (known !== undefined) {
    const text = ` ip ${address.host} port ${address.port} for ${id}`;
    step.emitInstanceEvent("notice", "+sentinel-address-switch", master, text);
    return updatePeerAddress(step, known, address);
  }
  const other = [...master.sentinels.values()].find((peer) => state.isSame(peer.address, address));
  if (other !== undefined) {
    // A new sentinel has taken over a known sentinel's address. Remove the old sentinel from all masters.
    step.emitInstanceEvent("notice", "+sentinel-invalid-addr", other);
    for (const { sentinels } of state.masters.values()) {
      const same = sentinels.get(other.name);
      if (same !== undefined) removePeer(step, same);
    }
  }
  const peer = addPeer(state, master, id, address, nowMs)!;
  step.emitInstanceEvent("notice", "+sentinel", peer);
  return peer;
}

function updatePeerAddress(step: StepContext, peer: Peer, address: Address): Peer {
  disconnect(step, peer.link);
  peer.link.lastConnectAttemptAtMs = 0;
  let others = 0;
  for (const owner of peer.link.owners) {
    owner.address = address;
    if (owner !== peer) others++;
  }
  if (others > 0)
    step.emitInstanceEvent(
      "notice",
      "+sentinel-address-update",
      peer,
      ` ${others} additional matching instances`,
    );
  return peer;
}
