// Runs a production node with an AOF on the simulated disk. The node uses the real clock and no sockets.
import { afterEach, expect, test } from "bun:test";
import type { Node } from "../../../../src/server/node.ts";
import { loadDump, nodeIn, Peer } from "../../../support/node.ts";
import { pickSeeds, Random } from "../../../support/random.ts";
import { repetitions } from "../../../support/repetitions.ts";
import { ManualDisk, ROOT } from "./manual-disk.ts";

let restore = (): void => {};
afterEach(() => restore());

class Machine {
  readonly disk: ManualDisk;
  #node: Node;
  #peer: Peer;

  constructor(
    seed: number,
    private readonly appendfsync: string,
  ) {
    this.disk = new ManualDisk(seed);
    const uninstall = this.disk.fs.install();
    restore = () => {
      try {
        this.#node.domain.abort();
      } finally {
        uninstall();
      }
    };
    [this.#node, this.#peer] = this.#start();
  }

  /** Sends a request and completes background operations until the reply arrives. */
  async ask(...args: readonly string[]): Promise<string> {
    this.#node.domain.within(() => this.#peer.submit(...args));
    do {
      await new Promise((resolve) => setImmediate(resolve));
      this.disk.finishBackgroundWork();
    } while (this.#peer.peek() === "" && !this.#node.domain.hasEnded);
    return this.#peer.takeOutput();
  }

  restartAfter(fault: "killProcess" | "losePower"): void {
    this.disk.volume[fault]();
    this.#node.domain.abort();
    [this.#node, this.#peer] = this.#start();
  }

  #start(): [Node, Peer] {
    const { appendfsync } = this;
    const node = nodeIn(ROOT, { "cluster-enabled": "no", save: "", appendonly: "yes", appendfsync }, true);
    return node.domain.within(() => {
      loadDump(node);
      node.aof.begin();
      return [node, new Peer(node)];
    });
  }
}

test.each(pickSeeds(repetitions(1, 3)))(
  "appendfsync always loses no synced write in a crash (seed %d)",
  async (seed) => {
    const random = new Random(seed);
    const machine = new Machine(seed, "always");
    let length = 0;
    for (let crash = 0; crash < 4; crash++) {
      for (let left = random.between(1, 30); left > 0; left--) {
        const text = "x".repeat(random.between(1, random.pick([100, 2000, 50_000])));
        length += text.length;
        expect(await machine.ask("APPEND", "key", text)).toBe(`:${length}\r\n`);
        // A `Peer` has no socket, so the node does not hold back its replies. WAITAOF confirms the fsync
        // instead.
        expect(await machine.ask("WAITAOF", "1", "0", "0")).toBe("*2\r\n:1\r\n:0\r\n");
        if (random.chance(0.1)) expect(await machine.ask("BGREWRITEAOF")).toMatch(/^\+|already in progress/);
      }
      machine.restartAfter(random.chance(0.75) ? "losePower" : "killProcess");
      expect(await machine.ask("STRLEN", "key")).toBe(`:${length}\r\n`);
    }
  },
);

test("appendfsync no loses writes in a power failure, but not when the process is killed", async () => {
  const machine = new Machine(1, "no");
  const lostCounts = { killProcess: 0, losePower: 0 };
  for (let round = 0; round < 10; round++) {
    const fault = round % 2 === 0 ? "killProcess" : "losePower";
    expect(await machine.ask("SET", `key${round}`, "x".repeat(1000))).toBe("+OK\r\n");
    machine.restartAfter(fault);
    if ((await machine.ask("EXISTS", `key${round}`)) === ":0\r\n") lostCounts[fault]++;
  }
  expect(lostCounts.killProcess).toBe(0);
  expect(lostCounts.losePower).toBeGreaterThan(0);
});
