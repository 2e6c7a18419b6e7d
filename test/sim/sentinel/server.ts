// A simulated Redis server for the Sentinel simulations. It tracks its replication role and replies to the
// commands that sentinels send.
import type { ReplyValue } from "../../../src/resp/reply-reader.ts";
import { ReplyError } from "../../../src/resp/errors.ts";

export class SimServer {
  isRunning = true;
  runId: string;
  /** Port of this server's master. Undefined if this server is a master. */
  follows: number | undefined;
  isLinked = false;
  /** When the replication link went down. Undefined if the link has never been up. */
  linkDownSinceMs: number | undefined = 0;
  offset = 0;
  readonly #boots: string[] = [];

  constructor(
    readonly name: string,
    readonly port: number,
  ) {
    this.runId = this.#nextRunId();
  }

  #nextRunId(): string {
    this.#boots.push(this.name);
    return `${this.port}${this.#boots.length}`.padStart(40, "0");
  }

  /** Restarts the server with a new run ID. It keeps its role, as it would after CONFIG REWRITE. */
  restart(): void {
    this.isRunning = true;
    this.runId = this.#nextRunId();
    this.isLinked = false;
  }

  /**
   * Returns the reply to a sentinel's request.
   * @param replicas this server's connected replicas
   */
  answer(request: readonly string[], replicas: readonly SimServer[], nowMs: number): ReplyValue {
    const [command = "", host = "", port = ""] = request;
    switch (command.toUpperCase()) {
      case "PING":
        return "PONG";
      case "INFO":
        return this.#info(replicas, nowMs);
      case "SLAVEOF": {
        const target = host === "NO" ? undefined : Number(port);
        if (target !== this.follows) {
          this.follows = target;
          this.isLinked = false;
          this.linkDownSinceMs = nowMs;
        }
        return "QUEUED";
      }
      case "PUBLISH":
        return 1;
      case "CLIENT":
      case "CONFIG":
      case "MULTI":
      case "EXEC":
        return "OK";
      default:
        return new ReplyError(`ERR unknown command '${command}'`);
    }
  }

  #info(replicas: readonly SimServer[], nowMs: number): string {
    const downSec =
      this.linkDownSinceMs === undefined ? -1 : Math.floor((nowMs - this.linkDownSinceMs) / 1000);
    const role =
      this.follows === undefined
        ? [
            "role:master",
            ...replicas.map((replica, i) => `slave${i}:ip=127.0.0.1,port=${replica.port},state=online`),
          ]
        : [
            "role:slave",
            "master_host:127.0.0.1",
            `master_port:${this.follows}`,
            `master_link_status:${this.isLinked ? "up" : "down"}`,
            `slave_repl_offset:${this.offset}`,
            ...(this.isLinked ? [] : [`master_link_down_since_seconds:${downSec}`]),
            "slave_priority:100",
            "replica_announced:1",
          ];
    return [`run_id:${this.runId}`, ...role, ""].join("\r\n");
  }
}
