// Adds the replicas that a master lists in INFO. A replica announces its own address, and the sentinel then logs in
// there, so the replica must have the sentinel's password already (acl/replica-check.ts).
import { checkedInfo, checkRequests, marksReplicas } from "../acl/replica-check.ts";
import { DEFAULT_USER } from "../acl/users.ts";
import { ReplyError } from "../resp/errors.ts";
import { type Info, infoFields, numberedIn } from "../resp/info-fields.ts";
import type { ReplyValue } from "../resp/reply-reader.ts";
import { sendCommand } from "./connections.ts";
import { type Address, formatHostPort, type Master, type ReplicaCheck } from "./instance.ts";
import { addReplica, pruneReplicas } from "./masters.ts";
import { parseAddress } from "./state.ts";
import type { StepContext } from "./step-context.ts";

interface Listed {
  readonly address: Address;
  readonly isMarked: boolean;
}

/** The replies of a master on which this sentinel can never run its check. */
const FORBIDDEN = /^(NOPERM|ERR unknown)/i;

const MARKED =
  "It must be a slotmesh server that has the sentinel's user and, behind NAT, replica-announce-ip";
const OTHER_USERS = "The master does not show that all its replicas are logged in as the sentinel's user";
const DENIED = "The master denies the sentinel's check with CLIENT LIST";

const userOf = ({ settings }: Master): string => settings.user || DEFAULT_USER;

export function discoverReplicas(step: StepContext, master: Master, info: Info): void {
  const { password, verifiesReplicas } = master.settings;
  const listed = newReplicasIn(step, master, info);
  if (listed.length === 0) return;
  if (password === "" || !verifiesReplicas) return addAll(step, master, listed);
  if (marksReplicas(info)) {
    const verified = listed.filter(({ isMarked }) => !isMarked);
    addAll(step, master, verified);
    return warnOfUnverified(
      step,
      master,
      listed.find(({ isMarked }) => isMarked),
      MARKED,
    );
  }
  const requests = checkRequests(userOf(master), info);
  const check: ReplicaCheck = { type: "replicas", instance: master, count: requests.length, replies: [] };
  for (const request of requests) sendCommand(step, master, request, check);
}

/** Handles each of the replies to `checkRequests`. */
export function handleCheckReply(step: StepContext, check: ReplicaCheck, value: ReplyValue): void {
  const { instance: master, replies } = check;
  if (replies.push(value) < check.count) return;
  const error = replies.find((reply) => reply instanceof ReplyError);
  if (error !== undefined && !FORBIDDEN.test(error.message)) return;
  const info = error === undefined ? checkedInfo(userOf(master), replies) : undefined;
  if (info !== undefined) return addAll(step, master, newReplicasIn(step, master, info));
  const [ignored] = newReplicasIn(step, master, infoFields(master.info ?? ""));
  warnOfUnverified(step, master, ignored, error === undefined ? OTHER_USERS : DENIED);
}

/** Reads lines such as `slave0:ip=127.0.0.1,port=6380,state=online,…`. */
function newReplicasIn({ state }: StepContext, master: Master, info: Info): Listed[] {
  return [...numberedIn(info, "slave").values()].flatMap((line) => {
    const [ip, port] = [line.get("ip"), line.get("port")];
    if (ip === undefined || port === undefined) return [];
    const address = parseAddress(state, ip, port);
    if (typeof address === "string") return [];
    const isKnown = master.replicas.has(formatHostPort(state.announcedHost(address), address.port));
    return isKnown ? [] : { address, isMarked: line.has("unverified") };
  });
}

function addAll(step: StepContext, master: Master, listed: readonly Listed[]): void {
  for (const { address } of listed) {
    const replica = addReplica(step.state, master, address, step.nowMs);
    if (replica === undefined) continue;
    step.emitInstanceEvent("notice", "+slave", replica);
    pruneReplicas(step, master);
    step.save();
  }
}

function warnOfUnverified(
  step: StepContext,
  { name }: Master,
  ignored: Listed | undefined,
  reason: string,
): void {
  if (ignored === undefined) return;
  const { host, port } = ignored.address;
  step.warnOccasionally(
    `unverified ${name}`,
    `Ignoring the replica ${formatHostPort(host, port)} of ${name}, which could learn auth-pass from a login. ` +
      `${reason}. If you trust every user who may run PSYNC or SYNC, run ` +
      `'SENTINEL SET ${name} verify-replicas no' on each sentinel`,
  );
}
