// Runs one form on one server.
import type { Scope } from "../../test/support/cleanup.ts";
import { Client } from "../../test/support/client.ts";
import { parseInfo } from "../../test/support/info.ts";
import { encodeRequest } from "../../test/support/resp.ts";
import { Replay } from "../generator/replay.ts";
import { recordedTrack } from "../generator/tracks.ts";
import { processorMs } from "../load.ts";
import type { BenchedServer } from "../peers/rounds.ts";
import { type Form, parseTemplate } from "./form.ts";
import { recordTemplate } from "./recording.ts";

export const CLIENTS = 16;
export const PIPELINE = 16;
const DEFAULT_KEYS = 2048;
const DATA_PIPELINE = 128;

/** Sends a template once for each key number. Returns the number of commands. */
type Pass = () => number;

export class Trial {
  readonly #admin: Client;
  readonly #keys: number;
  readonly #createData: Pass;
  #runPass: Pass = () => 0;

  constructor(
    private readonly scope: Scope,
    readonly server: BenchedServer,
    private readonly form: Form,
  ) {
    this.#admin = server.admins[0]!;
    this.#keys = form.keys ?? DEFAULT_KEYS;
    this.#createData = this.#passOf(form.data, 1, DATA_PIPELINE);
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
    this.#createData();
    this.#runPass = this.#passOf(requests, CLIENTS, PIPELINE, await this.#capture());
    this.#runPass();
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
      requests += this.#runPass();
      usedMs += processorMs(pid) - beforeMs;
    } while (processorMs(pid) < endMs);
    return (usedMs * 1000) / requests;
  }

  /** Runs one more pass, and throws an Error unless the server's counters show that the form still does its work. */
  async verify(): Promise<void> {
    const { effect, misses, evidence } = this.form;
    await this.#preparePass();
    const before = parseInfo(await this.#admin.text("INFO"));
    this.#runPass();
    const after = parseInfo(await this.#admin.text("INFO"));
    const growthOf = (name: string): number => Number(after.get(name)) - Number(before.get(name));
    if (misses !== true && growthOf("keyspace_misses") > 0) throw new Error("a key is missing");
    if (effect !== "reads" && growthOf("rdb_changes_since_last_save") < this.#keys)
      throw new Error("a write changed nothing");
    if (evidence !== undefined && !(Number(after.get(evidence)) > 0)) throw new Error(`${evidence} is 0`);
  }

  /** @param depth the approximate number of commands in a pipeline */
  #passOf(template: string, clients: number, depth: number, captured?: string): Pass {
    if (template === "") return () => 0;
    const track = recordedTrack(recordTemplate(template, this.#keys, captured));
    const replay = new Replay(
      this.scope,
      this.server.port,
      Array.from({ length: clients }, () => track),
    );
    return () => {
      replay.saturate(this.#keys, Math.round(depth / track.commandsPerRequest));
      return this.#keys * track.commandsPerRequest;
    };
  }

  async #preparePass(): Promise<void> {
    // The bystander reads its messages in the event loop.
    if (this.form.bystander !== undefined) await new Promise(setImmediate);
    if (this.form.effect !== "consumes") return;
    await this.#admin.ok("FLUSHALL", "SYNC");
    this.#createData();
  }

  async #capture(): Promise<string> {
    const [reply] = await this.#admin.mustAll(parseTemplate(this.form.capture));
    if (reply === undefined) return "";
    const value = reply.value.kind === "array" ? reply.value.items.at(-1) : reply.value;
    if (value?.kind !== "bulk") throw new Error(`${this.form.capture} returned no string`);
    return value.bytes.toString("latin1");
  }
}
