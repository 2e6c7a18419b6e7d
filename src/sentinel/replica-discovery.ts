// Adds the replicas that a master lists in INFO. A replica announces its own address, and the sentinel then logs in
// there, so the replica must have the sentinel's password already (acl/replica-proofs.ts).
import { areAllLoggedInAs, MARKING_FIELD } from "../acl/replica-proofs.ts";
import { DEFAULT_USER } from "../acl/users.ts";
import { ReplyError } from "../resp/errors.ts";
import { type Info, infoFields, numberedIn } from "../resp/info-fields.ts";
import type { ReplyValue } from "../resp/reply-reader.ts";
import { sendCommand } from "./connections.ts";
import { type Address, formatHostPort, type Master } from "./instance.ts";
import type { ReplicaCheck } from "./link.ts";
import { addReplica, pruneReplicas } from "./masters.ts";
import { parseAddress } from "./state.ts";
import type { StepContext } from "./step-context.ts";

const LIST_REPLICAS = ["CLIENT", "LIST", "TYPE", "replica"];
const CHECK_REQUESTS = [LIST_REPLICAS, ["INFO", "replication"], LIST_REPLICAS];
/** The replies of a master on which this sentinel can never run CLIENT LIST. */
const FORBIDDEN = /^(NOPERM|ERR unknown)/i;

export function discoverReplicas(step: StepContext, master: Master, info: Info): void {
  if (master.settings.password === "" || info.has(MARKING_FIELD)) return addListed(step, master, info, true);
  if (newReplicasIn(step, master, info).length === 0) return;
  const check: ReplicaCheck = { type: "replicas", instance: master, replies: [] };
  for (const request of CHECK_REQUESTS) sendCommand(step, master, request, check);
}

/** Handles each of the replies to `CHECK_REQUESTS`. */
export function handleCheckReply(step: StepContext, check: ReplicaCheck, value: ReplyValue): void {
  const { instance: master, replies } = check;
  if (replies.push(value) < CHECK_REQUESTS.length) return;
  const [before, text, after] = replies;
  if (typeof text !== "string") return;
  const info = infoFields(text);
  if (typeof before === "string" && typeof after === "string")
    addListed(
      step,
      master,
      info,
      areAllLoggedInAs(master.settings.user || DEFAULT_USER, before, info, after),
    );
  // Redis recommends a sentinel user without CLIENT LIST. Such a sentinel could otherwise never fail over.
  else if (before instanceof ReplyError && FORBIDDEN.test(before.message))
    addListed(step, master, info, true);
}

/** Reads lines such as `slave0:ip=127.0.0.1,port=6380,state=online,…`. */
function newReplicasIn(
  { state }: StepContext,
  master: Master,
  info: Info,
): { readonly address: Address; readonly isMarked: boolean }[] {
  return [...numberedIn(info, "slave").values()].flatMap((line) => {
    const [ip, port] = [line.get("ip"), line.get("port")];
    if (ip === undefined || port === undefined) return [];
    const address = parseAddress(state, ip, port);
    if (typeof address === "string") return [];
    const isKnown = master.replicas.has(formatHostPort(state.announcedHost(address), address.port));
    return isKnown ? [] : { address, isMarked: line.has("unverified") };
  });
}

/** @param isTrusted false to ignore even the replicas that the master has not marked */
function addListed(step: StepContext, master: Master, info: Info, isTrusted: boolean): void {
  for (const { address, isMarked } of newReplicasIn(step, master, info)) {
    if (isMarked || !isTrusted) {
      warnOfUnverified(step, master, address, isMarked);
      continue;
    }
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
  { host, port }: Address,
  isMarked: boolean,
): void {
  const remedy = isMarked
    ? "Give it the same users as its master. If it is a trusted server of Redis or Valkey"
    : "All replicas of this master must log in as the sentinel's user. If this one is trusted";
  step.warnOccasionally(
    "unverified",
    `Ignoring the replica ${formatHostPort(host, port)} of ${name}, which could learn auth-pass from a login. ` +
      `${remedy}, add 'sentinel known-replica ${name} ${host} ${port}' to the file of each stopped sentinel`,
  );
}
