// Bounds the buffers of a connection whose client has not logged in. Redis closes such a client as soon as its
// socket is full. Here, input pauses instead, so a client that reads its errors slowly still receives them all.
import { type RealTimeout, startTimeout } from "../time/real-time.ts";
import { type BudgetClient, chargeLoginBudget } from "./login-budget.ts";

/** Input pauses while more output than this is unsent. */
const MAX_OUTPUT_BYTES = 262_144;
/** The connection is closed if its socket is full and accepts nothing for this long. */
export const LOGIN_STALL_MS = 2000;
const WRITE_INTERVAL_MS = 250;
/** Input runs in such small chunks, because two bytes can cost an error, and other clients wait for a whole chunk. */
export const GUARDED_CHUNK_BYTES = 1024;

/** The reasons for the log, by the buffer for which a client is closed. */
export const LOGIN_LIMIT_REASONS = {
  input: "it has not authenticated, and the pending requests of such clients use too much memory",
  output: "it has not authenticated and does not read its replies (overcoming of output buffer limits)",
} as const;

export type ExceededBuffer = keyof typeof LOGIN_LIMIT_REASONS;

interface GuardedConnection {
  readonly queuedBytes: number;
  readonly barrierBytes: number;
  readonly backlogBytes: number;
  readonly isPartitioned: boolean;
}

interface GuardActions {
  /** Runs `work` in the connection's fault domain. */
  run(work: () => void): void;
  throttle(isThrottled: boolean): void;
  /** Writes as much queued output as the socket accepts. */
  write(): void;
  close(buffer: ExceededBuffer): void;
}

export class LoginGuard implements BudgetClient {
  /** The memory that the handler has for this client's input. */
  inputBytes = 0;
  #isThrottled = false;
  #stall: RealTimeout | undefined;
  #failedWrites = 0;
  #hasEnded = false;

  /** @param isCharged false after RESET, which may follow a large reply that the client was entitled to */
  constructor(
    private readonly connection: GuardedConnection,
    private readonly actions: GuardActions,
    private readonly isCharged: boolean,
  ) {}

  get #outputBytes(): number {
    return this.connection.queuedBytes + this.connection.barrierBytes;
  }

  get #allInputBytes(): number {
    return this.inputBytes + this.connection.backlogBytes;
  }

  /** Called when the input or the output has changed. */
  update(): void {
    if (this.isCharged) chargeLoginBudget(this, this.#allInputBytes + this.#outputBytes);
    if (this.connection.queuedBytes > 0)
      this.#stall ??= startTimeout(() => this.actions.run(() => this.#checkStall()), WRITE_INTERVAL_MS);
    this.#stall?.unref();
    this.#setThrottled(this.#outputBytes > MAX_OUTPUT_BYTES);
  }

  /** Called when the socket has accepted queued output. */
  onProgress(): void {
    this.#failedWrites = 0;
    this.update();
  }

  /** Called at the login, and when the connection closes. */
  end(): void {
    this.#hasEnded = true;
    this.#stall?.cancel();
    chargeLoginBudget(this, 0);
    this.#setThrottled(false);
  }

  onOverBudget(): void {
    this.actions.run(() => {
      if (!this.#hasEnded) this.actions.close(this.#allInputBytes > this.#outputBytes ? "input" : "output");
    });
  }

  #setThrottled(isThrottled: boolean): void {
    if (isThrottled === this.#isThrottled) return;
    this.#isThrottled = isThrottled;
    this.actions.run(() => this.actions.throttle(isThrottled));
  }

  #checkStall(): void {
    if (this.#hasEnded) return;
    this.#stall = undefined;
    if (this.connection.queuedBytes > 0 && !this.connection.isPartitioned) this.#failedWrites++;
    this.actions.write(); // the kernel reports free space only in large steps
    if (this.#failedWrites * WRITE_INTERVAL_MS >= LOGIN_STALL_MS) this.actions.close("output");
    else if (!this.#hasEnded) this.update();
  }
}
