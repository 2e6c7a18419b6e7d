// Manages a sentinel's connections to the instances that it monitors (masters, replicas and other sentinels),
// and sends the periodic PING, INFO and hello messages. A hello announces this sentinel and its view of the
// master's address.
//
// Each master and replica has two connections: one for commands, and one subscribed to the hello channel.
// Another sentinel has only a command connection, and hellos are sent to it as PUBLISH commands. The
// connections to one instance are called its "link" (see link.ts).
import { isIpAddress } from "../cluster/ip-address.ts";
import { currentAddress } from "./phase.ts";
import {
  type Instance,
  type InstanceLink,
  type Master,
  masterOf,
  type PendingReply,
  type Server,
} from "./instance.ts";
import { isConnected } from "./link.ts";
import { signingPassword } from "./signing-password.ts";
import type { StepContext } from "./step-context.ts";

export const HELLO_CHANNEL = "__sentinel__:hello";

/** Periodic requests stop while an instance has this many pending replies. */
const MAX_PENDING_REPLIES = 100;
/** INFO period for the replicas while a failover promotes or reconfigures them. */
const FAILOVER_INFO_PERIOD_MS = 100;
const FAST_INFO_PERIOD_MS = 1000;

/**
 * Opens an instance's missing connections and sends their handshakes. Makes at most one attempt per
 * `ping-period`.
 */
export function reconnect(step: StepContext, instance: Instance): void {
  const { state, nowMs } = step;
  const { link, address } = instance;
  if (isConnected(instance) || address.port === 0) return;
  if (nowMs - link.lastConnectAttemptAtMs < state.timings.pingPeriod) return;
  link.lastConnectAttemptAtMs = nowMs;
  // Resolve the hostname again: a changed IP address may be the reason for the disconnection.
  if (state.settings.resolvesHostnames && !isIpAddress(address.host))
    step.addEffect({ type: "resolve", host: address.host });
  if (state.ipOf(address) === "") return;
  if (link.commands === undefined) {
    link.commands = open(step, instance);
    link.commandsSinceMs = nowMs;
    for (const request of handshake(step, instance, "cmd")) send(step, instance, request);
    sendPing(step, instance);
  }
  if (instance.kind !== "sentinel" && link.hellos === undefined) {
    link.hellos = open(step, instance);
    link.hellosSinceMs = nowMs;
    link.lastHelloAtMs = nowMs;
    const requests = [
      ...handshake(step, instance, "pubsub"),
      [renamedCommand(instance, "SUBSCRIBE"), HELLO_CHANNEL],
    ];
    link.helloRepliesDue = requests.length;
    for (const request of requests) step.addEffect({ type: "send", channel: link.hellos, request });
  }
}

function open(step: StepContext, { address, link }: Instance): number {
  const channel = step.nextChannel();
  step.state.channels.set(channel, link);
  step.addEffect({ type: "connect", channel, ip: step.state.ipOf(address), port: address.port });
  return channel;
}

/**
 * Returns the handshake: AUTH if credentials are configured, and CLIENT SETNAME to identify this sentinel in
 * CLIENT LIST.
 */
function handshake(
  step: StepContext,
  instance: Instance,
  purpose: "cmd" | "pubsub",
): readonly (readonly string[])[] {
  const { id } = step.state;
  const credentials = credentialsFor(step, instance);
  return [
    ...(credentials.length === 0 ? [] : [[renamedCommand(instance, "AUTH"), ...credentials]]),
    [renamedCommand(instance, "CLIENT"), "SETNAME", `sentinel-${id.slice(0, 8)}-${purpose}`],
  ];
}

function credentialsFor({ state }: StepContext, instance: Instance): readonly string[] {
  const { settings, environment } = state;
  const given = instance.kind === "sentinel" ? settings : masterOf(instance).settings;
  if (given.password !== "") return given.user === "" ? [given.password] : [given.user, given.password];
  return instance.kind === "sentinel" && environment.password !== "" ? [environment.password] : [];
}

/**
 * Applies the master's `rename-command` mapping to a command name. The same mapping applies to the master's
 * replicas and sentinels.
 */
function renamedCommand(instance: Instance, command: string): string {
  return masterOf(instance).settings.renamed.get(command.toLowerCase()) ?? command;
}

/** Sends a request on the command connection, after applying `rename-command`. */
export function sendCommand(
  step: StepContext,
  instance: Instance,
  [command = "", ...words]: readonly string[],
  pending: PendingReply = { type: "ignored" },
): void {
  send(step, instance, [renamedCommand(instance, command), ...words], pending);
}

function send(
  step: StepContext,
  { link }: Instance,
  request: readonly string[],
  pending: PendingReply = { type: "ignored" },
): void {
  if (link.commands === undefined) return;
  link.pendingReplies.push(pending);
  step.addEffect({ type: "send", channel: link.commands, request });
}

/**
 * Closes the command connection and discards its pending replies. `isClosed` is true if the socket is already
 * closed.
 */
export function closeCommandConnection(
  { state, effects }: StepContext,
  link: InstanceLink,
  isClosed = false,
): void {
  if (link.commands === undefined) return;
  state.channels.delete(link.commands);
  if (!isClosed) effects.push({ type: "disconnect", channel: link.commands });
  link.commands = undefined;
  link.localIp = "";
  for (const pending of link.pendingReplies)
    if (pending.type === "state") pending.peer.hasPendingQuery = false;
  link.pendingReplies = [];
}

export function closeHelloConnection(
  { state, effects }: StepContext,
  link: InstanceLink,
  isClosed = false,
): void {
  if (link.hellos === undefined) return;
  state.channels.delete(link.hellos);
  if (!isClosed) effects.push({ type: "disconnect", channel: link.hellos });
  link.hellos = undefined;
}

export function disconnect(step: StepContext, link: InstanceLink): void {
  closeCommandConnection(step, link);
  closeHelloConnection(step, link);
}

/** Detaches a removed instance from its link. Closes the link if no other instance shares it. */
export function release(step: StepContext, instance: Instance): void {
  const { link } = instance;
  link.owners.delete(instance);
  if (link.owners.size === 0) return disconnect(step, link);
  const isForInstance = (pending: PendingReply): boolean =>
    (pending.type === "state" && pending.peer === instance) ||
    ("instance" in pending && pending.instance === instance);
  link.pendingReplies = link.pendingReplies.map((pending) =>
    isForInstance(pending) ? { type: "ignored" } : pending,
  );
}

function sendPing(step: StepContext, instance: Instance): void {
  const { link } = instance;
  sendCommand(step, instance, ["PING"], { type: "ping", instance });
  link.pingSentAtMs = step.nowMs;
  if (link.pingPendingSinceMs === 0) link.pingPendingSinceMs = step.nowMs;
}

export function requestInfo(step: StepContext, instance: Server): void {
  if (instance.link.pendingReplies.some(({ type }) => type === "info")) return;
  sendCommand(step, instance, ["INFO"], { type: "info", instance });
}

/**
 * Publishes a hello on an instance's hello channel. The hello contains this sentinel's identity and its view
 * of the master.
 */
export function sendHello(step: StepContext, instance: Instance): void {
  const { state, nowMs } = step;
  const { settings, environment } = state;
  const ip = settings.announceIp || instance.link.localIp;
  if (ip === "" || instance.link.commands === undefined) {
    instance.helloSentAtMs = 0; // send the hello as soon as the connection is established
    return;
  }
  const master = masterOf(instance);
  const address = currentAddress(master);
  const hello = [
    ip,
    settings.announcePort || environment.port,
    state.id,
    state.currentEpoch,
    master.name,
    state.announcedHost(address),
    address.port,
    master.configEpoch,
  ].join();
  const password = signingPassword(state, master);
  const signed = password === "" ? undefined : state.signedHellos?.sign(password, hello);
  // The signed hello comes first, so that its receivers do not warn about the plain one.
  for (const message of signed === undefined ? [hello] : [signed, hello])
    sendCommand(step, instance, ["PUBLISH", HELLO_CHANNEL, message], { type: "hello", instance });
  instance.helloSentAtMs = nowMs;
}

/**
 * Immediately publishes a hello on the master and on all its replicas and sentinels, so that a new
 * configuration spreads without delay.
 */
export function sendHellos(step: StepContext, master: Master): void {
  for (const instance of [master, ...master.replicas.values(), ...master.sentinels.values()])
    sendHello(step, instance);
}

/** Sends the PING, INFO and hello messages that are due. */
export function sendPeriodically(step: StepContext, instance: Instance): void {
  const { nowMs, state } = step;
  const { link } = instance;
  if (link.commands === undefined || link.pendingReplies.length >= MAX_PENDING_REPLIES * link.owners.size)
    return;
  const { publishPeriod, pingPeriod } = state.timings;
  if (instance.kind !== "sentinel" && nowMs - instance.infoAtMs > infoPeriod(step, instance))
    requestInfo(step, instance);
  const period = Math.min(pingPeriod, masterOf(instance).settings.downAfterMs);
  if (nowMs - link.lastPingReplyAtMs > period && nowMs - link.pingSentAtMs > period / 2)
    sendPing(step, instance);
  if (nowMs - instance.helloSentAtMs > publishPeriod) sendHello(step, instance);
}

function infoPeriod({ state }: StepContext, server: Server): number {
  const { infoPeriod: usual } = state.timings;
  // A master without replicas cannot be failed over, so poll it more often to discover a new replica quickly.
  if (server.kind === "master")
    return server.replicas.size === 0 ? Math.min(FAST_INFO_PERIOD_MS, usual) : usual;
  const { failover, isObjectivelyDown } = server.master;
  if (failover.phase === "promoted" || failover.phase === "promoting")
    return server.reconfiguration === "done" ? FAST_INFO_PERIOD_MS : FAILOVER_INFO_PERIOD_MS;
  return isObjectivelyDown || failover.phase !== "none" || !server.isLinkedToMaster
    ? FAST_INFO_PERIOD_MS
    : usual;
}
