// Simulated name resolution. A name without a record does not resolve.
import type { Scheduler } from "./scheduler.ts";

export class Dns {
  readonly records = new Map<string, readonly string[]>();
  /** Every lookup so far, with the machine that made it. */
  readonly lookups: { readonly host: string; readonly name: string }[] = [];
  /** Duration of each lookup that starts from now on. */
  delayMs = 2;

  constructor(private readonly scheduler: Scheduler) {}

  resolve(name: string): Promise<readonly string[]> {
    const { scheduler } = this;
    const process = scheduler.current!;
    const addresses = this.records.get(name) ?? [];
    this.lookups.push({ host: process.host, name });
    return new Promise((resolve) =>
      scheduler.at(scheduler.nowMs + this.delayMs, () => process.post(() => resolve(addresses))),
    );
  }
}
