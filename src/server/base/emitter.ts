/**
 * One typed event. A lower module owns the emitter, and higher layers subscribe to it. Listeners
 * run synchronously, in the order of subscription.
 */
export class Emitter<Args extends readonly unknown[] = []> {
  readonly #listeners: ((...args: Args) => void)[] = [];

  on(listener: (...args: Args) => void): void {
    this.#listeners.push(listener);
  }

  emit(...args: Args): void {
    for (const listener of this.#listeners) listener(...args);
  }
}
