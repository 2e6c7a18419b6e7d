// A node's TLS state: the current certificates, their reloading, and the log of failed handshakes. A reload
// affects only later handshakes, so it drops no connection.
import { fromUnicode } from "../../base/byte-text.ts";
import type { Config } from "../../config/config.ts";
import { GROUPS, type Name } from "../../config/directives.ts";
import { ConfigError } from "../../config/kinds.ts";
import { loadTlsContext } from "../../config/tls.ts";
import { monotonicMs } from "../../io/clock.ts";
import { contained } from "../../io/fault-domain.ts";
import type { Log } from "../../io/serving/log.ts";
import { StartError } from "../../io/serving/start-error.ts";
import { connect, type Connection } from "../../io/sockets.ts";
import type { HandshakeFailure, TlsListenOptions } from "../../io/tls/acceptor.ts";
import type { TlsContext } from "../../io/tls/context.ts";
import { TlsError } from "../../io/tls/errors.ts";
import { handshakeFailureLogger } from "../../io/tls/failure-log.ts";
import { TlsSettingError } from "../../io/tls/settings.ts";

/** Interval at which the certificate files are checked for changes. */
const POLL_MS = 1000;

/** The directive that decides whether a connection to another node uses TLS. */
type LinkKind = "tls-cluster" | "tls-replication";

type ListenPolicy = Required<Pick<TlsListenOptions, "clientAuth" | "pending" | "admit">>;

export class NodeTls {
  #context: TlsContext | undefined;
  #polledAtMs = 0;
  /** Logs a failed handshake, at a limited rate. */
  readonly logFailure: (failure: HandshakeFailure) => void;

  /** Throws StartError if the TLS directives are invalid. */
  constructor(
    private readonly config: Config,
    private readonly log: Log,
  ) {
    this.logFailure = handshakeFailureLogger((level, text) => log.write(level, text));
    this.#context = this.#load((reason) => new StartError(`Failed to configure TLS: ${reason}`));
    // Setting a directive to its current value also reloads the files, as in Redis.
    config.onSet(Object.keys(GROUPS.TLS) as Name[], () => this.#prepareChange());
    if (config.mode === "cluster" && config.flag("tls-cluster") && !config.flag("tls-replication"))
      log.warn(
        "tls-cluster is set without tls-replication: replication is unencrypted and needs the master's plain port",
      );
  }

  /** Undefined while the node does not use TLS. */
  get context(): TlsContext | undefined {
    return this.#context;
  }

  /** Returns undefined if such connections are plain TCP. */
  contextFor(kind: LinkKind): TlsContext | undefined {
    return this.config.flag(kind) ? this.#context : undefined;
  }

  /** Connects to another node, and logs a failed handshake. */
  connect(kind: LinkKind, host: string, port: number, timeoutMs: number): Promise<Connection> {
    const context = this.contextFor(kind);
    const opening = connect(host, port, timeoutMs, context);
    if (context !== undefined)
      opening.catch(contained((error: unknown) => this.logIfTlsError(error, host, port)));
    return opening;
  }

  logIfTlsError(error: unknown, remoteAddress: string, remotePort: number): void {
    if (error instanceof TlsError)
      this.logFailure({ kind: error.kind, reason: error.reason, remoteAddress, remotePort });
  }

  listenOptions(policy: ListenPolicy): TlsListenOptions {
    const current = (): TlsContext | undefined => this.#context;
    return {
      ...policy,
      failed: this.logFailure,
      // CONFIG SET opens the port just before it loads the first certificate.
      admit: (peer) => current() !== undefined && policy.admit(peer),
      get context() {
        return current()!;
      },
    };
  }

  /** Called by the cron. */
  tick(): void {
    if (this.#context === undefined || monotonicMs() - this.#polledAtMs < POLL_MS) return;
    this.#polledAtMs = monotonicMs();
    const reload = this.#context.reloadIfChanged();
    if (reload?.kind === "reloaded") {
      this.log.write("notice", "TLS certificates reloaded");
      this.#logWarnings(this.#context);
    }
    if (reload?.kind === "refused") this.#logRefusal(reload.error.message);
  }

  #prepareChange(): () => void {
    if (this.config.mode === "cluster" && this.config.clusterPort === 0)
      throw new ConfigError("the other cluster nodes need this port");
    const context = this.#load((reason) => {
      this.#logRefusal(reason);
      return new ConfigError(fromUnicode(`Unable to update TLS configuration: ${reason}`));
    });
    return () => void (this.#context = context);
  }

  #logWarnings(context: TlsContext | undefined): void {
    for (const warning of context?.warnings ?? []) this.log.warn(warning);
  }

  #logRefusal(reason: string): void {
    this.log.warn(`Unable to update TLS configuration, keeping the previous one: ${reason}`);
  }

  #load(refusal: (reason: string) => Error): TlsContext | undefined {
    try {
      const context = loadTlsContext(this.config);
      this.#logWarnings(context);
      return context;
    } catch (error) {
      throw error instanceof TlsSettingError ? refusal(error.message) : error;
    }
  }
}
