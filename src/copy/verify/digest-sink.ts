// The sink that reduces each value to its digest, in whichever form the value arrives.
import { sum } from "../../base/numbers.ts";
import type { KeySink, PieceSink, PiecesType, SourceKey } from "../model.ts";
import type { ValueDigest } from "./model.ts";
import type { PayloadDigester } from "./payloads.ts";
import { LAST_PERIOD, type Periods } from "./periods.ts";
import { digestPieces, digestStreamPieces } from "./pieces.ts";
import { digestString } from "./strings.ts";

/** Byte arrays are valid only during a call. */
export interface DigestReceiver {
  /** Default: all keys. */
  wants?(key: SourceKey): boolean;
  library?(code: Uint8Array): void;
  value(key: SourceKey, value: ValueDigest): void;
}

export class DigestSink implements Omit<KeySink, "unsupported"> {
  /** The number of hash fields that had expired before the comparison. */
  expiredFields = 0;
  readonly #offeredByPeriod = new Float64Array(LAST_PERIOD + 1);
  #failure: { readonly error: unknown } | undefined;

  constructor(
    private readonly payloads: PayloadDigester,
    private readonly periods: Periods,
    private readonly receiver: DigestReceiver,
  ) {}

  /** The number of offered keys that may have expired by now. */
  get expiredKeys(): number {
    return sum(this.#offeredByPeriod.subarray(0, this.periods.firstUnexpired));
  }

  wants(key: SourceKey): boolean {
    this.#offeredByPeriod[this.periods.of(key.expireAtMs)]!++;
    return !this.#hadExpired(key) && this.receiver.wants?.(key) !== false;
  }

  library(code: Uint8Array): void {
    this.receiver.library?.(code);
  }

  string(key: SourceKey, value: Uint8Array): void {
    this.#onValue(key, digestString(value));
  }

  payload(key: SourceKey, blocks: readonly Uint8Array[]): void {
    this.#onValue(key, this.payloads.digest(key.key, blocks));
  }

  pieces(key: SourceKey, type: PiecesType): PieceSink {
    const owned = { ...key, key: new Uint8Array(key.key) };
    const onEnd = (value: ValueDigest): void => this.#onValue(owned, value);
    return type === "stream"
      ? digestStreamPieces(owned.key, this.payloads, onEnd)
      : digestPieces(type, this.periods, onEnd, () => this.expiredFields++);
  }

  async ready(): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure.error;
  }

  /** Stops the source at its next chunk. */
  fail(error: unknown): void {
    this.#failure ??= { error };
  }

  /** A live source limits an expiry time to the greatest exact number, and a file does not. */
  #onValue(key: SourceKey, value: ValueDigest): void {
    const isExact = (key.expireAtMs ?? 0) <= Number.MAX_SAFE_INTEGER;
    this.receiver.value(isExact ? key : { ...key, expireAtMs: Number.MAX_SAFE_INTEGER }, value);
  }

  #hadExpired({ expireAtMs }: SourceKey): boolean {
    return expireAtMs !== undefined && expireAtMs < this.periods.startedAtMs;
  }
}
