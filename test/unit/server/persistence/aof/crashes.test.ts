// Simulates a crash at every moment while the AOF is enabled, rewritten, disabled and enabled again. The next
// start must load every write that was durable, and must never load a write without all earlier writes.
import { expect, test } from "bun:test";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { Node } from "../../../../../src/server/node.ts";
import { fileScope } from "../../../../support/cleanup.ts";
import { type Crash, withCrashes } from "../../../../support/persistence/crashes.ts";
import { eventually } from "../../../../support/eventually.ts";
import { bareNode, loadDump, Peer } from "../../../../support/node.ts";
import { seeded } from "../../../../support/random.ts";
import { repetitions } from "../../../../support/repetitions.ts";

const scope = fileScope();
const ON = { appendonly: "yes", appendfsync: "always", save: "" };

/**
 * Runs a sequence of operations (`steps`) on a node. After each change to the node's directory, captures the
 * files that a crash would leave.
 */
class Scenario {
  readonly node: Node;
  readonly #writer: Peer;
  /** Captured crashes, each with the number of keys that must survive it. */
  readonly crashes: (Crash & { readonly durableCount: number })[] = [];
  /** The AOF offset after each key's write. */
  readonly #ends: number[] = [];
  /** Number of keys made durable by SAVE, by disabling the AOF or by a shutdown. */
  #saved = 0;

  readonly #isStrict: boolean;

  constructor(directives: Readonly<Record<string, string>> = {}) {
    const all = { ...ON, ...directives };
    this.#isStrict = all.appendfsync === "always";
    this.node = bareNode(scope, all, true);
    this.#writer = new Peer(this.node);
  }

  get #durableCount(): number {
    const { syncedTo } = this.node.aof;
    return Math.max(this.#saved, this.#ends.filter((end) => end <= syncedTo).length);
  }

  /** Records that all keys written so far must survive any later crash. */
  #allSaved(): void {
    this.#saved = this.#ends.length;
  }

  #ask(...args: readonly string[]): void {
    const log = join(this.node.directory, "node.log");
    expect(new Peer(this.node).ask(...args), existsSync(log) ? readFileSync(log, "utf8") : "").toStartWith(
      "+",
    );
  }

  readonly steps = {
    start: (): void => {
      loadDump(this.node);
      this.node.aof.begin();
    },
    write: async (): Promise<void> => {
      // Writes are postponed until the base file exists.
      if (this.node.aof.lacksBase) await this.steps.done();
      for (let i = 0; i < 3; i++) {
        this.#writer.submit("SET", `key:${this.#ends.length}`, "value");
        this.#ends.push(this.node.aof.loggedTo);
      }
      await eventually(() => {
        this.node.aof.tick();
        return this.node.aof.waitingBytes === 0 && !this.node.aof.writer.isSyncing;
      });
    },
    save: (): void => {
      this.#ask("SAVE");
      this.#allSaved();
    },
    relax: (): void => this.#ask("CONFIG", "SET", "appendfsync", "everysec"),
    strict: (): void => this.#ask("CONFIG", "SET", "appendfsync", "always"),
    on: (): void => this.#ask("CONFIG", "SET", "appendonly", "yes"),
    off: (): void => {
      const { state } = this.node.aof;
      this.#ask("CONFIG", "SET", "appendonly", "no");
      if (state === "on") this.#allSaved();
    },
    keep: (): void => this.#ask("CONFIG", "SET", "aof-disable-auto-gc", "yes"),
    tidy: (): void => this.#ask("CONFIG", "SET", "aof-disable-auto-gc", "no"),
    rewrite: (): void => {
      if (!this.node.aof.isRewriting) this.#ask("BGREWRITEAOF");
    },
    done: async (): Promise<void> => {
      await eventually(() => !this.node.aof.isRewriting);
      expect(this.node.aof.rewriter.lastSucceeded).toBe(true);
    },
    end: (): void => {
      expect(this.node.shutdown.prepare({ save: undefined, now: true, force: false })).toBeUndefined();
      if (this.node.aof.state === "on") this.#allSaved();
    },
  };

  /** Runs the space-separated steps, then starts a node from each captured crash and checks its keys. */
  async play(words: string): Promise<void> {
    const crashed = (crash: Crash): void => {
      // With `everysec`, a power failure may lose a second of writes, even writes that are also in an RDB
      // file.
      const isGuaranteed = crash.cause === "kill" || this.#isStrict;
      this.crashes.push({ ...crash, durableCount: isGuaranteed ? this.#durableCount : 0 });
    };
    await withCrashes(scope, this.node.directory, crashed, async () => {
      for (const word of words.split(" ")) await this.steps[word as keyof Scenario["steps"]]();
    });
    this.crashes.push({
      cause: "kill",
      after: "the last step",
      directory: this.node.directory,
      durableCount: this.#durableCount,
    });
    this.node.stop();
    for (const crash of this.crashes) checkRecovery(crash);
  }
}

function checkRecovery({
  cause,
  after,
  directory,
  durableCount,
}: Crash & { readonly durableCount: number }): void {
  const what = `${cause} after ${after}: ${directory}`;
  const node = bareNode(scope, { ...ON, dir: directory });
  try {
    loadDump(node);
    node.aof.begin();
  } catch (error) {
    throw new Error(what, { cause: error });
  }
  const count = node.keys.databases.total();
  const keys = Array.from({ length: count }, (_, i) => `key:${i}`);
  expect(count, what).toBeGreaterThanOrEqual(durableCount);
  expect(new Peer(node).ask("EXISTS", ...keys, "none"), what).toBe(`:${count}\r\n`);
  node.stop();
}

test.each([
  ["AOF is enabled at run time", "write save write on write done write"],
  ["AOF is enabled at run time without an RDB file", "write on write done write"],
  ["AOF is enabled from startup", "start write rewrite write done write rewrite done end"],
  ["AOF is disabled and enabled again", "start write off write save write on write done write"],
  [
    "the AOF is rewritten while it is disabled",
    "start write off write save write rewrite write done write on write done",
  ],
  ["the node shuts down before the first base file exists", "write save write relax on write strict end"],
  ["keys are written before the first base file exists", "write save write relax on write strict done write"],
  ["obsolete files are deleted while AOF is disabled", "start keep write rewrite done off write save tidy"],
  [
    "obsolete files are deleted before the first base file exists",
    "start keep write rewrite done off write save on tidy done",
  ],
])(
  "durable writes survive a crash when %s",
  (_, words) => new Scenario(words.startsWith("start") ? {} : { appendonly: "no" }).play(words),
  120_000,
);

test(
  "durable writes survive a crash in a random sequence of steps",
  () =>
    seeded(async (random) => {
      const words = Array.from({ length: repetitions(8, 20) }, () =>
        random.pick(["write", "write", "save", "on", "off", "rewrite", "done", "keep", "tidy"]),
      );
      await new Scenario({ appendfsync: random.pick(["always", "everysec"]) }).play(
        ["start", ...words].join(" "),
      );
    }),
  120_000,
);

test("obsolete files are gone when the manifest stops listing them, so a kill cannot orphan them", async () => {
  const { node, steps } = new Scenario();
  for (const name of ["start", "keep", "write", "rewrite", "done"] as const) await steps[name]();
  const files = () => readdirSync(join(node.directory, "appendonlydir")).join();
  expect(files()).toContain(".1.incr.aof");
  steps.tidy();
  expect(files()).not.toMatch(/\.1\.(?:base|incr)/);
});
