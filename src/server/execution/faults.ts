// Fault injection for tests: makes matching requests fail or wait. Without faults, the gate is open.
import { byteText, toUnicode } from "../../base/byte-text.ts";
import { after, type Timer } from "../../io/clock.ts";
import type { ReplyError } from "../../resp/errors.ts";
import { POSTPONE, NEEDS_NO_FAULT } from "../base/gates.ts";
import type { ClientConnection } from "../connections/client.ts";
import type { Parts } from "./parts.ts";
import type { Router } from "./router.ts";

export interface RequestFault {
  /** The command's full name. */
  readonly command: string;
  /** Must match one of the request's keys. If undefined, every request of the command matches. */
  readonly key: RegExp | string | undefined;
  /** Number of requests to affect. */
  readonly times: number;
  /** An error reply, or a delay in milliseconds. */
  readonly answer: ReplyError | number;
}

interface FaultParts extends Parts<"gates" | "memory" | "table"> {
  readonly router: Router;
}

export class RequestFaults {
  /** The clients whose requests the test has not sent, such as the checks behind a cluster's `command("DBSIZE")`. */
  readonly exempt = new WeakSet<ClientConnection>();
  #faults: { readonly ids: readonly number[]; readonly fault: RequestFault; remaining: number }[] = [];
  /** The timer of each delayed client. Undefined once the delay is over and the request may run. */
  readonly #postponed = new Map<ClientConnection, Timer | undefined>();

  constructor(private readonly parts: FaultParts) {}

  /** Throws an Error if the command is unknown. */
  add(fault: RequestFault): void {
    const row = this.parts.table.named(fault.command);
    if (row === undefined) throw new Error(`unknown command '${fault.command}'`);
    const ids = [row, ...row.subcommands].map(({ id }) => id);
    this.#faults.push({ ids, fault, remaining: fault.times });
    this.#setGate();
  }

  /** Removes all faults and runs delayed requests. Call it in the fault domain, outside any request. */
  clear(): void {
    this.#faults = [];
    this.#setGate();
    for (const client of this.#postponed.keys()) this.#retry(client);
  }

  stop(): void {
    for (const timer of this.#postponed.values()) timer?.stop();
  }

  #setGate(): void {
    this.parts.gates.set(NEEDS_NO_FAULT, this.#faults.length + this.#postponed.size > 0);
  }

  /** Returns the verdict for the current request, or undefined if it may run. */
  inject(id: number, client: ClientConnection): ReplyError | typeof POSTPONE | undefined {
    if (this.exempt.has(client)) return undefined;
    if (this.#postponed.get(client) !== undefined) return POSTPONE; // another module retried it too early
    if (this.#postponed.delete(client)) {
      this.#setGate();
      return undefined;
    }
    const match = this.#faults.find(({ ids, fault }) => ids.includes(id) && this.#matchesKey(fault, id));
    if (match === undefined) return undefined;
    if (--match.remaining <= 0) this.#faults = this.#faults.filter((each) => each !== match);
    const { answer } = match.fault;
    if (typeof answer === "number")
      this.#postponed.set(
        client,
        after(answer, () => this.#retry(client)),
      );
    this.#setGate();
    return typeof answer === "number" ? POSTPONE : answer;
  }

  #matchesKey({ key }: RequestFault, id: number): boolean {
    if (key === undefined) return true;
    const { memory, router } = this.parts;
    let isMatch = false;
    router.eachKey(id, ({ ptr, length }) => {
      const name = toUnicode(byteText(memory.bytes, ptr, ptr + length));
      isMatch ||= typeof key === "string" ? name === key : name.search(key) >= 0;
    });
    return isMatch;
  }

  #retry(client: ClientConnection): void {
    this.#postponed.get(client)?.stop();
    this.#postponed.set(client, undefined);
    client.processBufferedInput();
    if (!client.isSuspended) this.#postponed.delete(client); // rejected or disconnected
    this.#setGate();
  }
}
