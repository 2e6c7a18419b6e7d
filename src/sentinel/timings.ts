// A sentinel's periods and timeouts, in milliseconds. Tests can read and change them with SENTINEL DEBUG.

export interface Timings {
  infoPeriod: number;
  pingPeriod: number;
  /** Interval for asking the other sentinels whether a master is down. */
  askPeriod: number;
  /** Interval between hello messages. */
  publishPeriod: number;
  defaultDownAfter: number;
  defaultFailoverTimeout: number;
  /** A longer delay between two timer ticks starts TILT mode, which suspends failure detection and failovers. */
  tiltTrigger: number;
  /** Duration of TILT mode. */
  tiltPeriod: number;
  /** Time that a replica has to start replicating from the promoted replica during a failover. */
  replicaReconfTimeout: number;
  /** Minimum age of a connection before it is closed for being unresponsive. */
  minLinkReconnectPeriod: number;
  electionTimeout: number;
  scriptMaxRuntime: number;
  scriptRetryDelay: number;
}

export const DEFAULT_TIMINGS: Timings = {
  infoPeriod: 10_000,
  pingPeriod: 1000,
  askPeriod: 1000,
  publishPeriod: 2000,
  defaultDownAfter: 30_000,
  defaultFailoverTimeout: 180_000,
  tiltTrigger: 2000,
  tiltPeriod: 30_000,
  replicaReconfTimeout: 10_000,
  minLinkReconnectPeriod: 15_000,
  electionTimeout: 10_000,
  scriptMaxRuntime: 60_000,
  scriptRetryDelay: 30_000,
};

/** The parameter names of SENTINEL DEBUG, in output order. */
export const TIMING_NAMES: readonly (readonly [name: string, timing: keyof Timings])[] = [
  ["info-period", "infoPeriod"],
  ["ping-period", "pingPeriod"],
  ["ask-period", "askPeriod"],
  ["publish-period", "publishPeriod"],
  ["default-down-after", "defaultDownAfter"],
  ["default-failover-timeout", "defaultFailoverTimeout"],
  ["tilt-trigger", "tiltTrigger"],
  ["tilt-period", "tiltPeriod"],
  ["slave-reconf-timeout", "replicaReconfTimeout"],
  ["min-link-reconnect-period", "minLinkReconnectPeriod"],
  ["election-timeout", "electionTimeout"],
  ["script-max-runtime", "scriptMaxRuntime"],
  ["script-retry-delay", "scriptRetryDelay"],
];
