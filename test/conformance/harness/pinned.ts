// Database 1 of a cluster with three masters, through the proxy, as the server under test. The reference is a
// single redis-server.
import { beforeAll } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import type { Client, ConnectOptions } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { PinnedDeployment } from "../../support/proxy/pinned.ts";
import type { Argument } from "../../support/resp.ts";

/** These requests name a second database, which is on another master. */
export const usesOtherDatabase = (request: readonly Argument[]): boolean =>
  /^(SELECT|SWAPDB|MOVE)\b|^COPY .* DB /is.test(request.join(" "));

const ADMINISTRATION =
  /^(CONFIG|DEBUG|PFSELFTEST|CLUSTER|MONITOR|P?SYNC|SAVE|SHUTDOWN|REPLICAOF|CLIENT (REPLY|PAUSE|NO-EVICT)|SCRIPT DEBUG|(SCRIPT|FUNCTION) KILL)\b/i;
const REFUSED_IN_MULTI = /^(HELLO|AUTH|FLUSHALL)\b/i;

/** Returns false if the requests include one that the proxy's documentation lists as refused. */
export function areServedByProxy(requests: readonly (readonly Argument[])[]): boolean {
  let isInMulti = false;
  for (const request of requests) {
    const line = request.join(" ");
    if (usesOtherDatabase(request) || ADMINISTRATION.test(line) || (isInMulti && REFUSED_IN_MULTI.test(line)))
      return false;
    isInMulti = line === "MULTI" || (isInMulti && !/^(EXEC|DISCARD|RESET)/.test(line));
  }
  return true;
}

export interface PinnedSubject {
  connect(options?: ConnectOptions): Promise<Client>;
  connectDirectly(options?: ConnectOptions): Promise<Client>;
}

const blockedIn = (list: string): string[] =>
  [...list.matchAll(/^id=(\d+) .* flags=\S*b/gm)].map(([, id]) => id!);

/** Starts the cluster and the proxy in a `beforeAll` hook. */
export function usePinnedSubject(): PinnedSubject {
  const scope = fileScope();
  let deployment: PinnedDeployment;
  let observer: Client;
  beforeAll(async () => {
    const config = { "enable-debug-command": "yes", "cluster-node-timeout": 60_000 };
    deployment = await PinnedDeployment.start(scope, { config }, { redis_db: 1, fan_out: true });
    observer = await deployment.proxy.connect();
  }, 60_000);

  /** The proxy reports a client as blocked while its request or reply is still in transit. */
  async function whenSettled(read: () => Promise<string>): Promise<string> {
    const blocked = async (): Promise<string[]> => blockedIn(await observer.text("CLIENT", "LIST"));
    let text = "";
    await eventually(async () => {
      const before = await blocked();
      const count = await deployment.blockedCount();
      text = await read();
      return count === before.length && String(await blocked()) === String(before);
    }, "the proxy and the master have the same blocked clients");
    return text;
  }

  return {
    connectDirectly: (options) => deployment.connectDirectly(options),
    async connect(options) {
      const client = await deployment.proxy.connect(options);
      const text = client.text.bind(client);
      client.text = (...args) =>
        args[0] === "CLIENT" || args[0] === "INFO" ? whenSettled(() => text(...args)) : text(...args);
      return client;
    },
  };
}
