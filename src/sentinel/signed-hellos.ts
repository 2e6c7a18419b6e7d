// A hello proves that its sender knows the sentinels' password. Any client of a monitored
// server may be able to publish a hello, and a sentinel sends its passwords to the addresses in it.
//
// A signed hello is `<hello>,<time in µs>,<HMAC of all that precedes>`. Other sentinels ignore a message with more
// than eight fields, so the plain hello is published too.

/** An older hello cannot introduce a sentinel's address, which may have another owner by now. */
const MAX_AGE_US = 60_000_000;
const SIGNED = /^((?:[^,]*,){7}[^,]*),(\d{1,16}),([0-9a-f]{64})$/;

/** What the server process provides for signatures. */
export interface Signer {
  /** Unix time in microseconds. */
  nowUs(): number;
  /** Returns 64 hexadecimal digits. */
  sign(password: string, text: string): string;
  /** Compares two signatures in constant time. */
  isSame(a: string, b: string): boolean;
}

/** The reason for which a hello is ignored. A `duplicate` is normal, because each hello arrives on several links. */
export type HelloRefusal = "unsigned" | "signature" | "clock" | "duplicate";

/** Returns a hello without its signature, if it has one. */
export const withoutSignature = (message: string): string => SIGNED.exec(message)?.[1] ?? message;

export class SignedHellos {
  #lastSentUs = 0;
  /** The time of the newest accepted hello, by sender and master. SENTINEL RESET must not clear it. */
  readonly #newestUs = new Map<string, number>();

  /** @param isRequired false to accept plain hellos. They are still signed, for the sentinels that require that. */
  constructor(
    private readonly signer: Signer,
    readonly isRequired = true,
  ) {}

  sign(password: string, hello: string): string {
    this.#lastSentUs = Math.max(this.#lastSentUs + 1, this.signer.nowUs());
    const text = `${hello},${this.#lastSentUs}`;
    return `${text},${this.signer.sign(password, text)}`;
  }

  /**
   * Returns undefined if the message is authentic and no replay, and then records it.
   * @param sender identifies the sentinel and the master
   * @param isKnown true if the sender is known at the address in the message. Its clock then does not matter.
   */
  check(password: string, message: string, sender: string, isKnown: boolean): HelloRefusal | undefined {
    const { signer } = this;
    const newestUs = this.#newestUs.get(sender);
    const [, hello, time, signature] = SIGNED.exec(message) ?? [];
    if (signature === undefined) return newestUs === undefined ? "unsigned" : "duplicate";
    if (!signer.isSame(signature, signer.sign(password, `${hello},${time}`))) return "signature";
    const [sentUs, nowUs] = [Number(time), signer.nowUs()];
    const isRecent = Math.abs(sentUs - nowUs) <= MAX_AGE_US;
    if (!isRecent && !isKnown) return "clock";
    // The sender has restarted with a corrected clock, after a time in the future.
    const isCorrected = isRecent && newestUs !== undefined && newestUs > nowUs + MAX_AGE_US;
    if (sentUs <= (newestUs ?? 0) && !isCorrected) return isRecent ? "duplicate" : "clock";
    if (newestUs === undefined) this.#forgetBefore(nowUs - MAX_AGE_US);
    this.#newestUs.set(sender, sentUs);
    return undefined;
  }

  #forgetBefore(timeUs: number): void {
    for (const [sender, newestUs] of this.#newestUs) if (newestUs < timeUs) this.#newestUs.delete(sender);
  }
}
