// Creates the state of an instance that a sentinel starts to monitor.
import {
  type Address,
  DEFAULT_PRIORITY,
  type InstanceLink,
  type Master,
  type MasterSettings,
  type Monitored,
  type MonitoredServer,
  type Peer,
  type Replica,
  type Role,
} from "./instance.ts";

function createMonitored(name: string, address: Address, link: InstanceLink): Monitored {
  return {
    name,
    address,
    runId: undefined,
    link,
    isDown: false,
    downSinceMs: 0,
    helloSentAtMs: 0,
  };
}

function createMonitoredServer(
  role: Role,
  name: string,
  address: Address,
  link: InstanceLink,
  nowMs: number,
): MonitoredServer {
  return {
    ...createMonitored(name, address, link),
    infoAtMs: 0,
    info: undefined,
    reportedRole: role,
    reportedRoleAtMs: nowMs,
    masterHost: undefined,
    masterPort: 0,
    masterChangedAtMs: nowMs,
    isLinkedToMaster: false,
    linkDownMs: 0,
    priority: DEFAULT_PRIORITY,
    offset: 0,
    isAnnounced: true,
    isScriptKilled: false,
  };
}

export function createMaster(
  name: string,
  address: Address,
  settings: MasterSettings,
  link: InstanceLink,
  nowMs: number,
): Master {
  return {
    ...createMonitoredServer("master", name, address, link, nowMs),
    kind: "master",
    replicas: new Map(),
    sentinels: new Map(),
    settings,
    configEpoch: 0,
    formerAddress: undefined,
    isObjectivelyDown: false,
    objectivelyDownSinceMs: 0,
    votedFor: undefined,
    voteEpoch: 0,
    failover: { phase: "none" },
    lastAttemptAtMs: 0,
    awaitsVoters: false,
    delayLoggedForMs: 0,
    rebootSinceMs: undefined,
  };
}

export function createReplica(
  master: Master,
  name: string,
  address: Address,
  link: InstanceLink,
  nowMs: number,
): Replica {
  return {
    ...createMonitoredServer("replica", name, address, link, nowMs),
    kind: "replica",
    master,
    reconfiguration: "not asked",
    reconfigSentAtMs: 0,
  };
}

export function createPeer(
  master: Master,
  id: string,
  address: Address,
  link: InstanceLink,
  nowMs: number,
): Peer {
  return {
    ...createMonitored(id, address, link),
    kind: "sentinel",
    master,
    runId: id,
    reportsMasterDown: false,
    votedFor: undefined,
    voteEpoch: 0,
    lastReplyAtMs: nowMs,
    hasPendingQuery: false,
    lastHelloAtMs: nowMs,
  };
}
