// Reports whether a host is ready: in the log, to systemd, and over HTTP.
import type { HostLog } from "../../admin/host/host.ts";
import { printableLine } from "../../base/printable.ts";
import { after, type Timer } from "../../io/clock.ts";
import { notifySystemd, serviceManager } from "../../io/service-manager.ts";
import { ConnectionLimit } from "../../io/serving/connection-limit.ts";
import { answerOneRequest, type MonitoringResponse } from "../../io/serving/monitoring-http.ts";
import { listenOnAll } from "../../io/serving/listen.ts";

/** A reason is logged only if it lasts this long, because most change several times a second during a start. */
const LOG_DELAY_MS = 1000;
const STOPPING = "the host is stopping";

interface Probes {
  /** Checks the nodes, and calls `report` with the result. */
  refresh(): Promise<void>;
  /** Returns the reason why the host cannot serve clients. */
  findServingProblem(): string | undefined;
}

export class Readiness {
  #problem: string | undefined = "the host is starting";
  #logged: string | undefined = this.#problem;
  #logTimer: Timer | undefined;
  readonly #hasSystemd = serviceManager("systemd") !== undefined;

  /** @param readyText the log line for a host that has become ready */
  constructor(
    private readonly log: HostLog,
    private readonly readyText: string,
  ) {}

  /** Serves `/ready`, `/serving` and `/live`. Rejects with a StartError. */
  async serve(hosts: readonly string[], port: number, probes: Probes): Promise<void> {
    const connections = new ConnectionLimit();
    for (const listener of await listenOnAll(hosts, port))
      listener.serve((connection) => {
        connections.add(connection);
        return answerOneRequest(connection, (path) => this.#respond(path, probes));
      });
  }

  /** @param problem the reason why the host is not ready, or undefined if it is */
  report(problem: string | undefined): void {
    if (problem === this.#problem) return;
    this.#problem = problem;
    this.#logTimer?.stop();
    if (problem === undefined) this.#writeLog();
    else this.#logTimer = after(LOG_DELAY_MS, () => this.#writeLog());
    this.#notify(problem === undefined ? "READY=1\nSTATUS=Ready" : `STATUS=${printableLine(problem)}`);
  }

  reportStopping(): void {
    this.#logged = STOPPING;
    this.report(this.#logged);
    this.#notify("STOPPING=1");
  }

  #writeLog(): void {
    if (this.#problem === this.#logged) return;
    this.#logged = this.#problem;
    this.log.notice(this.#problem === undefined ? this.readyText : `Not ready: ${this.#problem}`);
  }

  #notify(lines: string): void {
    const failure = this.#hasSystemd ? notifySystemd(lines) : undefined;
    if (failure !== undefined) this.log.warn(`Could not notify systemd: ${failure}`);
  }

  async #respond(path: string | undefined, probes: Probes): Promise<MonitoringResponse> {
    const reply = (status: number, text: string) => ({ status, body: `${printableLine(text)}\n` });
    const verdict = (problem: string | undefined): MonitoringResponse =>
      problem === undefined ? reply(200, path!.slice(1)) : reply(503, problem);
    switch (path) {
      case "/live":
        return verdict(undefined);
      case "/serving":
        return verdict(this.#problem === STOPPING ? STOPPING : probes.findServingProblem());
      case "/ready":
        // The caller may stop another host on this answer, so it must not be older than the request.
        if (this.#problem === undefined) await probes.refresh();
        return verdict(this.#problem);
      default:
        return reply(404, "GET /ready, /serving or /live");
    }
  }
}
