// Resets a running node to its initial state without restarting it, so that idle clients stay connected. The
// functions access the node directly instead of sending commands, because a test may have made it reject
// commands, for example with `requirepass`, `maxclients` or `min-replicas-to-write`.
import { isFailingOver } from "../../cluster/state.ts";
import { untilSoon, waitAtMost } from "../../io/clock.ts";
import { ReplyError } from "../../resp/errors.ts";
import type { ClientConnection } from "../../server/connections/client.ts";
import type { Config } from "../../config/config.ts";
import { DIRECTIVES, type Name } from "../../config/directives.ts";
import type { Node } from "../../server/node.ts";
import type { UsersSnapshot } from "./users.ts";
import type { CatalogEntries } from "../../search/catalog.ts";

/** The value of each directive, as CONFIG GET shows it. */
export type Settings = ReadonlyMap<Name, string>;

/**
 * Directives that can only be restored by a restart, because they change listening sockets or file locations.
 */
export const RESTART_DIRECTIVES: ReadonlySet<Name> = new Set<Name>([
  "port",
  "tls-port",
  "bind",
  "metrics-port",
  "dir",
]);
/**
 * Maximum number of rounds in `unblockClients`. A client may have pipelined several blocking commands, and
 * each round unblocks only the current command. A client that still has input after the last round is
 * disconnected.
 */
const MAX_UNBLOCK_ROUNDS = 100;
/**
 * Maximum time that `finishRequests` waits for replies to be written. In a cluster, the reply to
 * a write is delayed until replicas have acknowledged the write, and those replicas may be down.
 */
const REPLY_TIMEOUT_MS = 1000;
/** The name that a sentinel gives to its connections. */
const SENTINEL_CLIENT = /^sentinel-[0-9a-f]{8}-(cmd|pubsub)$/;

export function settingsOf(config: Config): Settings {
  // `replicaof` is skipped, because it belongs to the topology.
  const names = (Object.keys(DIRECTIVES) as Name[]).filter((name) => name !== "replicaof");
  return new Map(names.map((name) => [name, config.text(name)]));
}

/**
 * Runs `work` in the node's fault domain (the scope that owns its sockets and timers, and catches its
 * crashes), unless the node has stopped.
 */
export function inDomain(node: Node, work: () => void): void {
  if (!node.isStopped) node.domain.run(work, undefined, undefined);
}

/**
 * Cancels CLIENT PAUSE and the command faults that a test injected with `failOn` or `slowOn`. Requests that
 * were postponed by these can then run. Requests that are being prepared run at once.
 */
export function releaseRequests(node: Node): void {
  inDomain(node, () => {
    node.layers.writes.pauses.end("operator");
    node.layers.execution.faults.clear();
    node.layers.execution.preparations.runAll();
  });
}

/**
 * Unblocks blocked clients as if their commands had timed out. Closing the connections would not work: client
 * libraries reconnect and resend the command, which would then consume the next test's data.
 */
export async function unblockClients(node: Node): Promise<void> {
  for (let round = 1; round <= MAX_UNBLOCK_ROUNDS; round++) {
    let hasMore = false;
    inDomain(node, () => {
      for (const client of node.clients.all()) {
        if (!node.layers.pubsub.blockedClients.unblock(client, "timeout") || client.inputBytes === 0)
          continue;
        if (round === MAX_UNBLOCK_ROUNDS) client.end();
        else hasMore = true;
      }
    });
    if (!hasMore) return;
    await untilSoon();
  }
}

/**
 * Replies to all pending requests before the node is killed, so that clients have nothing to resend. Blocked
 * requests that cannot time out, such as a script, get the error `reason`. Resolves when all replies are written,
 * including replies that wait for an fsync or for replicas. Resolves after `REPLY_TIMEOUT_MS` at the latest.
 */
export async function finishRequests(node: Node, reason: string): Promise<void> {
  const written: Promise<void>[] = [];
  inDomain(node, () => {
    node.layers.execution.preparations.runAll();
    for (const client of node.clients.all()) {
      if (client.isMaster || client.kind === "replica") continue;
      node.layers.pubsub.blockedClients.unblockWithError(client, new ReplyError(`ERR ${reason}`));
      const { connection } = client;
      written.push(
        new Promise((resolve) =>
          connection.output.afterAll(() => {
            connection.onDrain(); // large values may still wait for their turn
            resolve();
          }),
        ),
      );
    }
  });
  await waitAtMost(REPLY_TIMEOUT_MS, Promise.all(written));
}

/** Returns true if the node is running a script, shutting down, or in a manual failover. */
export function isBusy({ layers, shutdown, cluster, replication }: Node): boolean {
  const { scripting } = layers.execution;
  const isSwapping = cluster === undefined ? replication.failover.isRunning : isFailingOver(cluster.state);
  return scripting.busy !== undefined || shutdown.isInProgress || isSwapping;
}

/** Returns the settings that differ from the current values. */
export const changedSettings = (config: Config, settings: Settings): [Name, string][] =>
  [...settings].filter(([name, text]) => config.text(name) !== text);

/** Undoes CONFIG SET. Returns false if that requires a restart. */
export function restoreSettings(node: Node, settings: Settings): boolean {
  const pairs = changedSettings(node.config, settings);
  // Restoring a password requires a restart. Otherwise, clients that connected while the password was off or
  // different would stay authenticated.
  const needsRestart = ([name, text]: [Name, string]): boolean =>
    RESTART_DIRECTIVES.has(name) || (name === "requirepass" && text !== "");
  if (pairs.some(needsRestart)) return false;
  inDomain(node, () => node.config.set(pairs, true));
  return changedSettings(node.config, settings).length === 0;
}

export function restoreUsers(node: Node, users: UsersSnapshot): void {
  inDomain(node, () => users.restore(node.layers.access.acl.users));
}

/**
 * Disconnects clients that have subscriptions, a transaction or similar connection state. A client library
 * notices a disconnect, as after a restart, but would not notice state that was dropped silently.
 * @param memberPorts ports of the handle's nodes; replicas on other ports are disconnected too
 */
export function disconnectStatefulClients(node: Node, memberPorts: readonly number[]): void {
  inDomain(node, () => {
    const foreignReplicas = node.replication.master.replicas.filter(
      ({ port }) => !memberPorts.includes(port),
    );
    for (const client of [
      ...[...node.clients.all()].filter(isStateful),
      ...foreignReplicas.map((link) => link.client),
    ]) {
      client.end();
      client.closed();
    }
  });
}

function isStateful(client: ClientConnection): boolean {
  if (client.isMaster || client.kind === "replica" || SENTINEL_CLIENT.test(client.name)) return false;
  return (
    client.subscriptions !== undefined ||
    client.transaction !== undefined ||
    client.watchedCount > 0 ||
    client.tracking !== undefined ||
    client.isMonitor ||
    client.replyMode !== "on"
  );
}

/** Undoes DEBUG switches such as SET-ACTIVE-EXPIRE. */
export function restoreDebugSettings(node: Node): void {
  inDomain(node, () => node.layers.introspection.admin.debugging.restoreDefaults());
}

export const librariesOf = ({ layers }: Node): readonly Uint8Array[] =>
  Array.from(layers.execution.functions.catalogue.libraries, ({ code }) => code);

/**
 * Deletes all keys. Call this function on every node. A replica normally does nothing, because its master
 * propagates the changes.
 * @param indexes the entries that replace the catalogs of search indexes
 * @param libraries the function libraries that replace the current ones. Default: no change.
 */
export function flushData(node: Node, indexes: CatalogEntries, libraries?: readonly Uint8Array[]): void {
  const { catalogs, config, role } = node.layers.base;
  const { changes, frame } = node.layers.writes;
  const { databases } = node.layers.persistence;
  const isRenamed = config.renames.some(({ words }) => /^(flushall|function)$/i.test(words[1] ?? ""));
  inDomain(node, () => {
    node.layers.execution.preparations.runAll();
    frame.run(() => {
      if (isRenamed) {
        // FLUSHALL or FUNCTION is renamed, so replicas and the AOF loader would not recognize the propagated
        // command. Each node discards its own data instead.
        const kept = libraries ?? librariesOf(node);
        databases.discard(false);
        replaceLibraries(node, kept, false);
        catalogs.replace(indexes, "replayed");
        databases.finishLoad();
        node.persistence.saveFlushed(0);
      } else if (!role.isReplica) {
        // Replace the functions first, because FLUSHALL saves a snapshot.
        if (libraries !== undefined) replaceLibraries(node, libraries, true);
        databases.flush();
        changes.propagate(0, ["FLUSHALL"]);
        // The flush has dropped the indexes, and has saved a snapshot without them.
        catalogs.replace(indexes, "local");
        if (catalogs.databases.some((database) => catalogs.count(database) > 0))
          node.persistence.saveFlushed(0);
      }
    });
    changes.sinceSave = 0;
  });
}

export function replaceLibraries(node: Node, libraries: readonly Uint8Array[], isPropagated: boolean): void {
  const { changes } = node.layers.writes;
  const { functions } = node.layers.execution;
  functions.clear();
  if (isPropagated) changes.propagate(0, ["FUNCTION", "FLUSH"]);
  loadEach(node, libraries, (code) => {
    functions.load(code, false, false);
    if (isPropagated) changes.propagate(0, ["FUNCTION", "LOAD", code]);
  });
}

export function loadScripts(node: Node, scripts: readonly Uint8Array[]): void {
  inDomain(node, () => loadEach(node, scripts, (code) => node.layers.execution.scripting.load(code)));
}

/** Skips code that no longer loads, for example because the restart has lowered `lua-memory-limit`. */
function loadEach({ log }: Node, sources: readonly Uint8Array[], load: (code: Uint8Array) => void): void {
  for (const code of sources) {
    try {
      load(code);
    } catch (error) {
      if (!(error instanceof ReplyError)) throw error;
      log.warn(`The reset could not keep a script or a function library: ${error.message}`);
    }
  }
}

export function resetStatistics(node: Node): void {
  inDomain(node, () => {
    node.layers.introspection.admin.resetStatistics();
    for (const log of Object.values(node.layers.execution.commandLogs)) log.reset();
    node.layers.base.latencyMonitor.reset();
    node.layers.execution.hotKeys.reset();
    node.layers.access.acl.denials.reset();
  });
}
