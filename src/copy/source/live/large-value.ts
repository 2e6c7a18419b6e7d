// Passes one large value to a sink in pieces, and detects whether the value changed between the pieces.
import { NodeReplyError } from "../../../client/errors.ts";
import { parseRedirect } from "../../../client/redirect.ts";
import { monotonicMs } from "../../../io/clock.ts";
import { type KeySink, LENGTH_COMMANDS, type PiecesType, type SplittableType } from "../../model.ts";
import { type Steps, type ValueQueries } from "./elements.ts";
import { expireAtOf, isChangeError, isSameExpiry, type KeyServer, NO_KEY } from "./key-server.ts";
import type { Request } from "../../../client/command-link.ts";
import { isUnknownCommand, itemsOf, textOf } from "../../../client/replies.ts";

/**
 * `changed`: the elements were written meanwhile. `replaced`: the key was deleted or moved, or has another type
 * or expiry. A stream's new expiry counts as `changed`, because writers often extend it with each entry.
 */
export type Outcome = "intact" | "changed" | "replaced";

export const isSplittable = (type: unknown): type is SplittableType =>
  typeof type === "string" && type !== "stream" && Object.hasOwn(LENGTH_COMMANDS, type);

export class LargeValue implements ValueQueries {
  #hasFieldExpiries = true;

  /** @param server has a connection of its own, because WATCH is a state of the connection */
  constructor(
    private readonly server: KeyServer,
    readonly key: Uint8Array,
    private readonly type: PiecesType,
  ) {}

  /** Ends the value in the sink, whatever the outcome. */
  async read(sink: KeySink, stepsOf: (value: ValueQueries) => Steps): Promise<Outcome> {
    try {
      return await this.#read(sink, stepsOf(this));
    } catch (error) {
      const reply = error instanceof NodeReplyError ? error.reply : "";
      if (isChangeError(reply) || parseRedirect(reply) !== undefined) return "replaced";
      throw error;
    }
  }

  readonly ask: ValueQueries["ask"] = async (request) =>
    this.server.link.checked(String(request[0]), (await this.server.pipeline([request]))[0]);

  readonly fieldExpiries: ValueQueries["fieldExpiries"] = async (fields) => {
    if (!this.#hasFieldExpiries) return undefined;
    const [reply] = await this.server.pipeline([
      ["HPEXPIRETIME", this.key, "FIELDS", fields.length, ...fields],
    ]);
    this.#hasFieldExpiries = !isUnknownCommand(reply);
    return this.#hasFieldExpiries ? itemsOf(this.server.link.checked("HPEXPIRETIME", reply)) : undefined;
  };

  async #read(sink: KeySink, steps: Steps): Promise<Outcome> {
    const { server, key, type } = this;
    const command = server.expiryCommand;
    const startedAtMs = monotonicMs();
    const [watched] = await server.pipeline([["WATCH", key]]);
    const expiry = Number(await this.ask([command, key]));
    if (expiry === NO_KEY) return "replaced";
    const expireAtMs = expireAtOf(command, expiry, server.clockOffsetMs);
    const outline = await this.#outline();
    const pieces = sink.pieces({ database: server.database, key, expireAtMs }, type);
    try {
      for await (const requests of steps) {
        if (requests.length > 0) pieces.add(requests);
        await sink.ready();
      }
    } finally {
      pieces.end();
    }
    const lastExpiry = Number(await this.ask([command, key]));
    if (!isSameExpiry(command, expiry, lastExpiry, monotonicMs() - startedAtMs))
      return type === "stream" && lastExpiry !== NO_KEY ? "changed" : "replaced";
    if (outline !== (await this.#outline())) return "changed";
    const isTouched = watched === "OK" && (await server.link.pipeline([["MULTI"], ["EXEC"]]))[1] === null;
    return isTouched ? "changed" : "intact";
  }

  /** Reveals most writes to a user who may not run WATCH: the length, and both ends of a list. */
  async #outline(): Promise<string> {
    const { key, type } = this;
    const ends: Request[] = type === "list" ? [0, -1].map((index) => ["LRANGE", key, index, index]) : [];
    const [length, ...elements] = await Promise.all([[LENGTH_COMMANDS[type], key], ...ends].map(this.ask));
    return [length, ...elements.flatMap(itemsOf).map(textOf)].join();
  }
}
