// Runs the proxy of `--proxy-port`, and keeps its users equal to those of the nodes.
import type { HostLog } from "../../admin/host/host.ts";
import type { Address } from "../../client/address.ts";
import type { LinkPool } from "../../client/link-pool.ts";
import { sharedFileOf } from "../../config/shared/owner.ts";
import { monotonicMs, pause } from "../../io/clock.ts";
import { absolute, versionOf } from "../../io/disk.ts";
import type { ProxySource } from "../../proxy/config/cluster-pool.ts";
import type { Member } from "./formation.ts";
import { SupervisedProcess } from "../supervised-process.ts";
import { configOf } from "./access.ts";
import { proxyFileIn, writeProxyFiles } from "./proxy-files.ts";

const UPDATE_INTERVAL_MS = 1000;
const PROBE_INTERVAL_MS = 50;

interface ProxyParts {
  readonly dir: string;
  readonly listen: Address;
  readonly nodes: readonly Address[];
  /** The node whose configuration and credentials the proxy uses. */
  readonly member: Member;
  readonly pool: LinkPool;
  readonly log: HostLog;
  /** The file for the output of the proxy. Default: the output of this process. */
  readonly logPath?: string;
  readonly onChange: () => void;
  /** Returns the reason why the proxy must not run now, if there is one. */
  readonly findObstacle?: () => string | undefined;
}

export class ProxyProcess {
  readonly #process: SupervisedProcess;
  /** The node's settings, as of one version of its files. */
  #node: (Pick<ProxySource, "config" | "login"> & { readonly version: string }) | undefined;
  #isListening = false;
  #isStopped = false;
  #updatedAtMs = -Infinity;

  constructor(private readonly parts: ProxyParts) {
    const options = {
      name: "the proxy",
      args: () => ["proxy", proxyFileIn(parts.dir)],
      logPath: parts.logPath,
      prepare: async () => parts.findObstacle?.() ?? void (await this.#writeFiles()),
      onChange: parts.onChange,
      onRestart: () => (this.#isListening = false),
    };
    this.#process = new SupervisedProcess(options, parts.log);
  }

  get problem(): string | undefined {
    return this.#process.problem ?? (this.#isListening ? undefined : "the proxy is starting");
  }

  start(): void {
    void this.#process.run();
    void this.#watch();
  }

  async stop(signal: "SIGTERM" | "SIGKILL"): Promise<void> {
    this.#isStopped = true;
    await this.#process.stop(signal);
  }

  async #watch(): Promise<void> {
    for (; !this.#isStopped; await pause(this.#isListening ? UPDATE_INTERVAL_MS : PROBE_INTERVAL_MS)) {
      if (this.#process.problem !== undefined) continue;
      if (this.parts.findObstacle?.() !== undefined) this.#process.suspend();
      // If the update fails, the proxy keeps its last files.
      // The probe needs them too: it logs in with the current password, which may be newer than the proxy.
      const isDue = this.#isListening || monotonicMs() - this.#updatedAtMs >= UPDATE_INTERVAL_MS;
      if (isDue) await this.#writeFiles().catch(() => {});
      if (!this.#isListening) await this.#probe().catch(() => {});
    }
  }

  async #probe(): Promise<void> {
    const { listen, pool, onChange } = this.parts;
    const host = { "0.0.0.0": "127.0.0.1", "::": "::1" }[listen.host] ?? listen.host;
    (await pool.linkTo({ host, port: listen.port })).close();
    this.#isListening = true;
    onChange();
  }

  async #writeFiles(): Promise<void> {
    const { dir, listen, nodes, member, pool } = this.parts;
    this.#updatedAtMs = monotonicMs();
    const shared = this.#node && sharedFileOf(this.#node.config);
    const version = [absolute("redis.conf", member.dir), ...(shared ? [shared] : [])].map(versionOf).join();
    if (this.#node?.version !== version)
      this.#node = { version, config: configOf(member), login: member.login() };
    await writeProxyFiles(dir, pool, { listen, nodes, ...this.#node });
  }
}
