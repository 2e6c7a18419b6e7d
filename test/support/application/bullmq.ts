// The connections and settings of the workloads that use BullMQ.
import { Redis } from "ioredis";
import { REQUEST_TIMEOUT_MS } from "./routed-client.ts";
import type { PortableContext } from "./workload.ts";

/** Longer than the workers' blocking command, which takes `drainDelay`. */
const SOCKET_TIMEOUT_MS = 4000;
const RECONNECT_DELAY_MS = 100;
export const WORKER_OPTIONS = {
  drainDelay: 1,
  lockDuration: 3000,
  stalledInterval: 1000,
  maxStalledCount: 1000,
};
/** BullMQ fails an attempt if the request that completes the job is refused, and by default makes no second one. */
export const JOB_OPTIONS = { attempts: 10 };
/** The refusals during a failover: the new master has no replica yet, or ioredis has found no master in time. */
export const FAILOVER_REFUSAL = /^(NOREPLICAS |Too many Cluster redirections)/;

export function connectionOptions({ access: { tls, username, password } }: PortableContext) {
  return { tls, username, password, maxRetriesPerRequest: null, socketTimeout: SOCKET_TIMEOUT_MS };
}

export const COMMAND_RULES = "+@all -@dangerous -function -script +script|load +script|exists +info";

/** Connects to a single server, or to a pinned database. All entries have the same port. */
export function connectToAnyEntry(context: PortableContext): Redis {
  const { entries, database, random } = context;
  const options = connectionOptions(context);
  return new Redis({
    ...options,
    ...entries[0]!,
    db: database,
    connectTimeout: REQUEST_TIMEOUT_MS,
    retryStrategy: () => RECONNECT_DELAY_MS,
    tls: options.tls && {
      ...options.tls,
      // Like a load balancer, this gives each connection the proxy of any host.
      get host() {
        return random.pick(entries).host;
      },
    },
  });
}
