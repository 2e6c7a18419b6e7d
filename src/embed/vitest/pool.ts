// The servers or the clusters behind one fixture. Each is lent to one test at a time, so a pool has only one
// unless tests run concurrently.
import type { EmbeddedCluster, EmbeddedServer, Snapshot } from "../api.ts";

export type Handle = EmbeddedServer | EmbeddedCluster;

export interface Instance<Fixture> {
  readonly fixture: Fixture;
  /** The state after `seed`. Undefined without `seed`. */
  readonly seeded: Snapshot | undefined;
}

export class Pool<Fixture extends Handle> {
  readonly #running = new Set<Fixture>();
  readonly #idle: Instance<Fixture>[] = [];

  constructor(
    private readonly start: () => Promise<Fixture>,
    private readonly seed: ((fixture: Fixture) => unknown) | undefined,
  ) {}

  /** Returns an idle instance, or starts one. */
  async acquire(): Promise<Instance<Fixture>> {
    const idle = this.#idle.pop();
    if (idle === undefined) return await this.#startInstance();
    try {
      // Not in `release`: seeded keys can expire while the instance is idle and another test advances the clock.
      if (idle.seeded !== undefined) await idle.fixture.restore(idle.seeded);
      return idle;
    } catch {
      await this.#discard(idle.fixture);
      return await this.acquire();
    }
  }

  /** Resets an instance for the next test. Discards it if that fails, as it does for a stopped cluster. */
  async release(instance: Instance<Fixture>): Promise<void> {
    try {
      await instance.fixture.reset();
      this.#idle.push(instance);
    } catch {
      await this.#discard(instance.fixture);
    }
  }

  /** Stops all instances. The pool remains usable. */
  async stop(): Promise<void> {
    this.#idle.length = 0;
    await Promise.all([...this.#running].map((fixture) => this.#discard(fixture)));
  }

  async #startInstance(): Promise<Instance<Fixture>> {
    const fixture = await this.start();
    this.#running.add(fixture);
    if (this.seed === undefined) return { fixture, seeded: undefined };
    try {
      await this.seed(fixture);
      return { fixture, seeded: await fixture.snapshot() };
    } catch (error) {
      await this.#discard(fixture);
      throw error;
    }
  }

  async #discard(fixture: Fixture): Promise<void> {
    this.#running.delete(fixture);
    await fixture.stop().catch(() => {}); // `stop` rejects if it cannot save the data, which is not needed
  }
}
