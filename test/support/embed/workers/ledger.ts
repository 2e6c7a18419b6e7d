// Reads the append-only file in which the workers record their acknowledged writes, and compares it with the server.
import { assertNone } from "../../application/checks.ts";
import type { Client } from "../../client.ts";
import { eventually } from "../../eventually.ts";

export const WRITES = ["counter", "session", "added", "completed"] as const;
/** An "uncertain" request was rejected, and may or may not have been executed. */
type Kind = (typeof WRITES)[number] | "uncertain" | "started" | "opened" | "closed" | "error";

interface Entry {
  readonly pid: number;
  readonly kind: Kind;
  /** The ID of a session or job. */
  readonly id: string;
  readonly value: unknown;
}

export class Ledger {
  readonly #entries: Entry[] = [];
  #offset = 0;

  constructor(private readonly path: string) {}

  /** Reads the new entries, and returns the number of all entries. */
  async refresh(): Promise<number> {
    const bytes = Buffer.from(await Bun.file(this.path).slice(this.#offset).arrayBuffer());
    const end = bytes.lastIndexOf("\n") + 1;
    this.#offset += end;
    for (const line of bytes.toString("utf8", 0, end).split("\n").filter(Boolean)) {
      try {
        this.#entries.push(JSON.parse(line));
      } catch {
        // A worker was killed while it wrote this line.
      }
    }
    return this.#entries.length;
  }

  /** @param from an earlier result of `refresh` */
  entries(kind: Kind, from = 0): Entry[] {
    return this.#entries.slice(from).filter((entry) => entry.kind === kind);
  }

  /** Throws unless the server has every write up to the last `refresh`, and completes every job. */
  async verify(client: Client): Promise<void> {
    const problems: string[] = [];
    const counter = Number(await client.must("GET", "counter"));
    const seen = new Set<unknown>();
    for (const { value } of this.entries("counter")) {
      if (seen.has(value)) problems.push(`INCR returned ${value} twice`);
      if (Number(value) > counter) problems.push(`INCR returned ${value}, but the counter is ${counter}`);
      seen.add(value);
    }
    const compare = async (kind: Kind, requestOf: (id: string) => string[]): Promise<void> => {
      for (const { id, value } of this.entries(kind)) {
        const [expected, stored] = [JSON.stringify(value), await client.must(...requestOf(id))];
        if (stored !== expected) problems.push(`${kind} ${id}: expected ${expected}, found ${stored}`);
      }
    };
    await compare("session", (id) => ["GET", `sess:${id}`]);
    await compare("added", (id) => ["HGET", `bull:jobs:${id}`, "data"]);
    await compare("completed", (id) => ["HGET", `bull:jobs:${id}`, "returnvalue"]);
    assertNone(problems);
    for (const { id } of this.entries("added"))
      await eventually(
        async () => (await client.must("ZSCORE", "bull:jobs:completed", id)) !== null,
        `job ${id} completes`,
      );
  }
}
