// `metrics-port`: the HTTP endpoint that Prometheus scrapes.
import { reasonOf } from "../../../io/reason.ts";
import { ConnectionLimit } from "../../../io/serving/connection-limit.ts";
import type { Connection, ConnectionHandler } from "../../../io/sockets.ts";
import { answerOneRequest, type MonitoringResponse } from "../../../io/serving/monitoring-http.ts";
import { Ports, type PortsParts } from "../../connections/ports.ts";
import { expose, type Sample } from "./exposition.ts";

export class MetricsPort {
  readonly #ports: Ports;
  readonly #connections = new ConnectionLimit();

  constructor(
    private readonly parts: PortsParts,
    private readonly collect: () => readonly Sample[],
  ) {
    this.#ports = new Ports(parts);
    this.#ports.serve((connection) => this.#accept(connection));
  }

  /** Moves the listener; port 0 closes it. On failure, keeps the old one and rejects with a StartError. */
  move(hosts: readonly string[], port: number): Promise<void> {
    return this.#ports.rebind(hosts, port);
  }

  stop(): void {
    this.#ports.stop();
  }

  #accept(connection: Connection): ConnectionHandler {
    this.#connections.add(connection);
    return answerOneRequest(connection, (path) => this.#respond(path));
  }

  /** Never rejects. Collecting changes nothing, so an exception fails only the scrape. */
  async #respond(path: string | undefined): Promise<MonitoringResponse> {
    if (path !== "/metrics") return { status: 404, body: "GET /metrics\n" };
    try {
      const { text, type } = await expose(this.collect());
      return { status: 200, body: text, type };
    } catch (error) {
      this.parts.log.warn(`Cannot collect metrics: ${reasonOf(error)}`);
      return { status: 500, body: "Cannot collect metrics: see the log.\n" };
    }
  }
}
