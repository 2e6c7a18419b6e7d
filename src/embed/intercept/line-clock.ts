// The clock of `slotmesh/intercept`. It works before the server has started, and applies the `clock` setting.
import { wallMs } from "../../io/time/real-time.ts";
import type { EmbeddedClock } from "../api.ts";
import type { Settings } from "./settings.ts";

interface LazyServer {
  readonly settings: Settings;
  start(): Promise<unknown>;
  ifStarted(): Promise<unknown>;
}

/**
 * Under Jest, the library runs outside the test's realm, and cannot see its fake `Date`. After a test file, Jest
 * replaces `now` with a getter that prints a warning. NaN makes the clock keep its last time.
 */
const readDate = (): number => (Object.getOwnPropertyDescriptor(Date, "now")?.get ? NaN : Date.now());

export class LineClock {
  /** The library's clock. Undefined until the server has started. */
  #inner: EmbeddedClock | undefined;
  /** The frozen time that `now` has returned before the start. */
  #frozenAtMs: number | undefined;

  constructor(private readonly server: LazyServer) {}

  /** The methods need no receiver, so that they can be a runner's hooks. */
  readonly methods: Required<EmbeddedClock> = {
    advance: (ms) => this.#use((clock) => clock.advance(ms)),
    freeze: () => this.#use((clock) => clock.freeze()),
    follow: (now = readDate) => this.#use((clock) => clock.follow(now)),
    reset: async () => {
      await this.server.ifStarted();
      await this.#inner?.reset();
      this.#frozenAtMs = undefined;
      await this.#applySetting();
    },
    now: () => {
      if (this.#inner !== undefined) return this.#inner.now();
      const { clock } = this.server.settings;
      if (clock === "frozen") return (this.#frozenAtMs ??= wallMs());
      return clock === "Date" ? readDate() : wallMs();
    },
  };

  async onServerStarted(clock: EmbeddedClock): Promise<void> {
    this.#inner = clock;
    await this.#applySetting();
  }

  /** Calls `change` synchronously if the server has started. */
  async #use(change: (clock: EmbeddedClock) => Promise<void>): Promise<void> {
    if (this.#inner === undefined) await this.server.start();
    await change(this.#inner!);
  }

  async #applySetting(): Promise<void> {
    const { clock } = this.server.settings;
    const frozenAtMs = this.#frozenAtMs;
    if (clock === "Date") await this.#inner?.follow(readDate);
    if (clock === "frozen")
      await (frozenAtMs === undefined ? this.#inner?.freeze() : this.#inner?.follow(() => frozenAtMs));
  }
}
