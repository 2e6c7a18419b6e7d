// Runs one form on one server.
import type { Scope } from "../../test/support/cleanup.ts";
import { Client } from "../../test/support/client.ts";
import { parseInfo } from "../../test/support/info.ts";
import { encodeRequest } from "../../test/support/resp.ts";
import { processorMs } from "../load.ts";
import type { BenchedServer } from "../peers/rounds.ts";
import { Sockets } from "../peers/sockets.ts";
import { type Form, parseTemplate } from "./form.ts";
import { encodePipelines, type Pipeline, sendPipelines } from "./pipelines.ts";

export const CLIENTS = 16;
export const PIPELINE = 16;
const DEFAULT_KEYS = 2048;
const DATA_PIPELINE = 128;

export class Trial {
  readonly #admin: Client;
  readonly #keys: number;
  readonly #sockets: Sockets;
  readonly #data: readonly Pipeline[];
  #pipelines: readonly Pipeline[] = [];

  constructor(
    private readonly scope: Scope,
    readonly server: BenchedServer,
    private readonly form: Form,
  ) {
    this.#admin = server.admins[0]!;
    this.#keys = form.keys ?? DEFAULT_KEYS;
    this.#sockets = new Sockets(scope, server.port, CLIENTS);
    this.#data = encodePipelines(form.data, this.#keys, DATA_PIPELINE);
  }

  /** Replaces the server's data, switches the form's features on until the scope ends, and runs a first pass. */
  async start(): Promise<void> {
    const { setUp, tearDown, bystander, requests } = this.form;
    await this.#admin.mustAll([["FLUSHALL", "SYNC"], ...parseTemplate(setUp)]);
    this.scope.defer(async () => void (await this.#admin.mustAll(parseTemplate(tearDown))));
    if (bystander !== undefined) {
      const client = await Client.open(this.server.port);
      this.scope.defer(() => client.close());
      client.write(Buffer.concat([["PING"], ...parseTemplate(bystander)].map(encodeRequest)));
      await client.read();
      client.discardReplies();
    }
    sendPipelines(this.#sockets, this.#data);
    this.#pipelines = encodePipelines(requests, this.#keys, PIPELINE, await this.#capture());
    sendPipelines(this.#sockets, this.#pipelines);
  }

  /**
   * Runs passes until the server has used `budgetMs` of CPU time, which includes the creation of consumed data.
   * Returns the CPU time per measured request, in microseconds.
   */
  async measure(budgetMs: number): Promise<number> {
    const pid = this.server.pids[0]!;
    const endMs = processorMs(pid) + budgetMs;
    let [usedMs, requests] = [0, 0];
    do {
      await this.#preparePass();
      const beforeMs = processorMs(pid);
      sendPipelines(this.#sockets, this.#pipelines);
      usedMs += processorMs(pid) - beforeMs;
      for (const pipeline of this.#pipelines) requests += pipeline.requests;
    } while (processorMs(pid) < endMs);
    return (usedMs * 1000) / requests;
  }

  /** Runs one more pass, and throws an Error unless the server's counters show that the form still does its work. */
  async verify(): Promise<void> {
    const { effect, misses, evidence } = this.form;
    await this.#preparePass();
    const before = parseInfo(await this.#admin.text("INFO"));
    sendPipelines(this.#sockets, this.#pipelines);
    const after = parseInfo(await this.#admin.text("INFO"));
    const growthOf = (name: string): number => Number(after.get(name)) - Number(before.get(name));
    if (growthOf("total_error_replies") > 0) throw new Error("a reply contains an error");
    if (misses !== true && growthOf("keyspace_misses") > 0) throw new Error("a key is missing");
    if (effect !== "reads" && growthOf("rdb_changes_since_last_save") < this.#keys)
      throw new Error("a write changed nothing");
    if (evidence !== undefined && !(Number(after.get(evidence)) > 0)) throw new Error(`${evidence} is 0`);
  }

  async #preparePass(): Promise<void> {
    // The bystander reads its messages in the event loop.
    if (this.form.bystander !== undefined) await new Promise(setImmediate);
    if (this.form.effect !== "consumes") return;
    await this.#admin.ok("FLUSHALL", "SYNC");
    sendPipelines(this.#sockets, this.#data);
  }

  async #capture(): Promise<string> {
    const [reply] = await this.#admin.mustAll(parseTemplate(this.form.capture));
    if (reply === undefined) return "";
    const value = reply.value.kind === "array" ? reply.value.items.at(-1) : reply.value;
    if (value?.kind !== "bulk") throw new Error(`${this.form.capture} returned no string`);
    return value.bytes.toString("latin1");
  }
}
