// Builds the command lines of a supervisor's processes, and the supervisor's connection settings.
import type { CliAccess } from "../../admin/text/redis-cli.ts";
import { credentialsOf, type Login } from "../../admin/users/login.ts";
import { fromUnicode } from "../../base/byte-text.ts";
import { quoteIfNeeded } from "../../base/words.ts";
import { commandTable } from "../../commands/families.ts";
import type { Config } from "../../config/config.ts";
import type { Name } from "../../config/directives.ts";
import { SECRET_FLAGS_FILE } from "../../config/parse.ts";
import { withShared } from "../../config/shared/stored.ts";
import { configure, withStartError } from "../../config/start.ts";
import { loadTlsContext } from "../../config/tls.ts";
import { configuredUsers } from "../../config/users.ts";
import { problemOf, remove } from "../../io/disk.ts";
import { updatePrivateFile } from "../../io/files/private-file.ts";
import { escapePattern } from "../../io/glob.ts";
import { StartError } from "../../io/serving/start-error.ts";
import type { TlsContext } from "../../io/tls/context.ts";
import {
  certificateDirectives,
  listenerDirectives,
  type LocalCertificates,
} from "../../local-cluster/local-tls.ts";
import { requireReplicationAccess, supervisorLogin } from "./access.ts";
import type { ClusterPlan } from "./cluster-plan.ts";
import type { Member, ServerMember } from "./formation.ts";
import { flagsOf, isSecretFlag, nameOfFlag } from "./node-flags.ts";

type LaunchPlan = Pick<ClusterPlan, "ports" | "host" | "replicas" | "directives" | "tls" | "hasMasterAuth"> &
  Partial<Pick<ClusterPlan, "metricsPorts">>;

export class Launcher {
  readonly #certificateFlags: readonly string[];
  readonly #secretFiles = new Set<string>();
  /** Undefined without TLS. */
  readonly #tls: TlsContext | undefined;
  /** The files that a client needs. Undefined without TLS. */
  readonly clientTls: CliAccess["tls"];

  /**
   * Throws a StartError if the TLS directives are invalid.
   * @param certificates the throwaway certificates, if the configuration has none
   */
  constructor(
    private readonly plan: LaunchPlan,
    certificates: LocalCertificates | undefined,
  ) {
    this.#certificateFlags = certificates === undefined ? [] : flagsOf(certificateDirectives(certificates));
    if (plan.tls === undefined) return;
    const config = configure(this.#flags(plan.tls.directives, plan.ports[0]!));
    this.#tls = withStartError(() => loadTlsContext(config)!);
    const { caCertFile, caCertDir, certFile, keyFile, clientCertFile, clientKeyFile } = this.#tls.settings;
    const identity = certificates?.client ?? {
      certFile: clientCertFile || certFile,
      keyFile: clientKeyFile || keyFile,
    };
    this.clientTls = {
      ...(config.value("tls-auth-clients") === "yes" ? identity : {}),
      caCertFile,
      caCertDir,
    };
  }

  /**
   * Returns a master or a replica. Throws a StartError if its users lock out the supervisor or the replicas.
   * @param file the node's own configuration file
   * @param ownDirectives returns further directives for each start of this node
   */
  server(
    port: number,
    dir: string,
    file: string,
    ownDirectives: () => Readonly<Record<string, string>> = () => ({}),
  ): ServerMember {
    const metrics = this.plan.metricsPorts?.[this.plan.ports.indexOf(port)];
    const metricsPort = metrics && { "metrics-port": String(metrics.port) };
    // The files are read again for each use, because the files and the cluster's settings can change.
    const flags = withLastValid(() =>
      this.#serverFlags(file, port, { ...metricsPort, ...ownDirectives(), dir }),
    );
    const login = withLastValid(() => supervisorLogin(loadConfig(file, flags())));
    if (this.plan.replicas > 0) requireReplicationAccess(loadConfig(file, flags()));
    const member = this.#member(port, dir, () => ["server", file, ...this.#hideSecrets(flags(), dir)], login);
    return { ...member, users: () => configuredUsers(loadConfig(file, flags()), commandTable) };
  }

  sentinel(port: number, dir: string, file: string, login: Login): Member {
    const { host, tls, directives } = this.plan;
    const flags = [
      ...this.#flags(tls?.directives ?? [], port),
      ...directives.filter((flag) => nameOfFlag(flag) === "sentinel-signed-hellos"),
      // The sentinels reach each other at the servers' address, which need not be a loopback address.
      ...flagsOf({ bind: host, "bind-source-addr": host, "protected-mode": "no", dir }),
    ];
    const args = (): string[] => ["sentinel", file, ...this.#hideSecrets(flags, dir)];
    return this.#member(port, dir, args, () => login);
  }

  removeSecrets(): void {
    for (const path of this.#secretFiles) problemOf(() => remove(path));
  }

  #member(port: number, dir: string, args: Member["args"], login: () => Login): Member {
    const target: Member["target"] = () => {
      this.#tls?.reloadIfChanged();
      return { host: this.plan.host, port, tls: this.#tls, ...credentialsOf(login()) };
    };
    return { port, dir, args, login, target };
  }

  /** The listener flags also override the lines that CONFIG REWRITE saved in a run with or without TLS. */
  #flags(directives: readonly string[], port: number): string[] {
    return [
      ...this.#certificateFlags,
      ...directives,
      ...flagsOf(listenerDirectives(port, this.plan.tls !== undefined)),
    ];
  }

  /**
   * Returns the plan's flags and the node's own, with two corrections that depend on the node's files:
   * 1. The plan repeats the file's TLS lines as flags. Such a flag is omitted once `slotmesh config set` has replaced it.
   * 2. If the resulting configuration has `requirepass`, but no credentials for replication, `--masterauth` is added.
   */
  #serverFlags(file: string, port: number, own: Readonly<Record<string, string>>): string[] {
    const { directives, tls } = this.plan;
    const flagsWithout = (omitted: readonly string[]): string[] => {
      const kept = directives.filter((flag) => !omitted.includes(flag));
      return [...this.#flags(kept, port), ...flagsOf(own)];
    };
    const repeated = directives.filter((flag) => tls?.fromFile.includes(flag));
    // A flag overrides the cluster's value, so only a configuration without these flags shows which value applies.
    const shared = repeated.length === 0 ? undefined : loadConfig(file, flagsWithout(repeated)).shared;
    const flags = flagsWithout(repeated.filter((flag) => shared?.usesEntry(nameOfFlag(flag) as Name)));
    return [...flags, ...this.#impliedMasterAuth(loadConfig(file, flags))];
  }

  /** Replicas authenticate with `requirepass`, unless they have their own credentials. */
  #impliedMasterAuth(config: Config): string[] {
    const password = config.text("requirepass");
    const hasOwn =
      this.plan.hasMasterAuth || (config.text("masteruser") !== "" && config.text("masterauth") !== "");
    if (password === "" || hasOwn) return [];
    // `slotmesh acl apply` may have replaced the default user's password since the operator wrote `requirepass`.
    const isReplaced =
      config.text("masterauth") !== "" &&
      !configuredUsers(config, commandTable).default.rules.hasPassword(password);
    return isReplaced ? [] : [`--masterauth ${quoteIfNeeded(password)}`];
  }

  /** Moves the flags that contain passwords to a private file, because `ps` shows arguments to every user. */
  #hideSecrets(flags: readonly string[], dir: string): readonly string[] {
    const lines = flags.filter(isSecretFlag).map((flag) => `${flag.slice("--".length)}\n`);
    if (lines.length === 0) return flags;
    const path = `${dir}/${SECRET_FLAGS_FILE}`;
    if (!this.#secretFiles.has(path)) remove(path); // a file of an earlier run may have other permissions
    this.#secretFiles.add(path);
    updatePrivateFile(path, lines.join(""));
    return [...flags.filter((flag) => !isSecretFlag(flag)), ...flagsOf({ include: escapePattern(path) })];
  }
}

/** Returns the configuration that a node would have if it started with this file and these flags. */
const loadConfig = (file: string, flags: readonly string[]): Config =>
  withShared(configure([fromUnicode(file), ...flags]));

/**
 * Calls `read` now, and returns a function that calls it again. If a file has become invalid in the meantime,
 * that function returns the previous result, which still applies to the running node.
 */
function withLastValid<T>(read: () => T): () => T {
  let last = withStartError(read);
  return () => {
    try {
      last = withStartError(read);
    } catch (error) {
      if (!(error instanceof StartError)) throw error;
    }
    return last;
  };
}
