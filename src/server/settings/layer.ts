// Builds the settings layer: the users and settings that `slotmesh acl apply` and `config set` give a whole cluster.
import { DEFAULT_USER } from "../../acl/users.ts";
import { fromUnicode } from "../../base/byte-text.ts";
import type { Server } from "../../commands/context.ts";
import { reasonToIgnore, sharedFileOf } from "../../config/shared/owner.ts";
import { StoredSettings } from "../../config/shared/stored.ts";
import { tryRead } from "../../config/snapshot.ts";
import { exists } from "../../io/disk.ts";
import type { BaseLayer } from "../base/layer.ts";
import type { ClusterLayer } from "../cluster/layer.ts";
import type { ConnectionsLayer } from "../connections/layer.ts";
import type { ExecutionLayer } from "../execution/layer.ts";
import type { NeededFiles } from "../persistence/file-check.ts";
import type { ReplicationLayer } from "../replication/layer.ts";
import type { WritesLayer } from "../writes/layer.ts";
import { SettingsHold } from "./hold.ts";
import { serveSettings } from "./requests.ts";
import { NodeSettings } from "./settings.ts";
import { SettingsSync } from "./sync.ts";

interface LowerLayers {
  readonly base: BaseLayer;
  readonly connections: ConnectionsLayer;
  readonly writes: WritesLayer;
  readonly execution: ExecutionLayer;
  readonly replication: ReplicationLayer;
  readonly cluster: ClusterLayer;
}

export interface SettingsLayer {
  readonly hold: SettingsHold;
  readonly file: NeededFiles;
  readonly serve: NonNullable<Server["serveSettings"]>;
  stop(): void;
}

/** Returns undefined when cluster mode is off. */
export function createSettings(lower: LowerLayers): SettingsLayer | undefined {
  const { args, conditions, config, gates, links, log, table } = lower.base;
  const { clients, tls, users } = lower.connections;
  const { admission, scripting } = lower.execution;
  const { cluster } = lower.cluster;
  const stored = config.shared instanceof StoredSettings ? config.shared : undefined;
  const path = sharedFileOf(config);
  const hasEntries = stored !== undefined && stored.catalog.entries().length > 0;
  if (!hasEntries && tryRead(() => exists(path)))
    log.warn(
      `Ignoring the cluster's users and settings in ${path}, including any password, because ${reasonToIgnore(config, path) ?? "it has no entries"}. Only the node's own configuration applies`,
    );
  const { frame } = lower.writes;
  const settings =
    stored && new NodeSettings({ clients, conditions, config, frame, log, scripting, stored, users });
  if (cluster === undefined || stored === undefined || settings === undefined) {
    links.connect(admission, "settings", undefined);
    return undefined;
  }

  const nodeUser = (): string => {
    if (config.text("masterauth") !== "") return config.text("masteruser") || DEFAULT_USER;
    const usesName = config.text("tls-auth-clients-user").toLowerCase() === "cn";
    const name = fromUnicode((usesName && tls.contextFor("tls-cluster")?.commonName) || "");
    return users.get(name)?.rules.isEnabled === true ? name : DEFAULT_USER;
  };
  const sync = new SettingsSync({ cluster, config, log, settings, tls });
  const hold = new SettingsHold({ args, conditions, config, gates, nodeUser, settings, sync, table });

  cluster.routesChanged.on(() => hold.update());
  cluster.wasReset.on(() => {
    sync.restart();
    settings.leaveCluster();
  });
  settings.changed.on(() => {
    settings.applyPending();
    sync.announce();
    hold.update();
    // A removed replica cannot adopt users once its password is revoked, so its open link must not outlast that login.
    for (const { client, member } of lower.replication.replication.master.replicas)
      if (member !== undefined && cluster.state.nodes.get(member.id) === undefined)
        client.close("the replica is not a member of the cluster, and must log in again");
  });
  links.connect(admission, "settings", hold);
  return {
    hold,
    file: {
      findChange: () => settings.savedFile?.findChange(),
      // The lock of nodes.conf protects this file too.
      restore: () => void (cluster.isSaved && settings.save()),
    },
    serve: (...request) =>
      serveSettings({ cluster, config, nodeUser, settings, stored, table, users }, ...request),
    stop: () => {
      hold.stop();
      sync.stop();
    },
  };
}
