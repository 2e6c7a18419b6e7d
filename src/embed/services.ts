// The HTTP servers and the proxy of a handle. Each starts on first use, and stops with the handle.

export interface Service {
  stop(): Promise<void>;
}

export class Services {
  readonly #started = new Map<string, Promise<Service>>();

  /** @param requireStarted throws an Error if the handle has been stopped */
  constructor(private readonly requireStarted: () => void) {}

  /** Returns the service with this name, and starts it if necessary. A failed start is tried again next time. */
  async open<S extends Service>(name: string, start: () => Promise<S>): Promise<S> {
    this.requireStarted();
    const known = this.#started.get(name) as Promise<S> | undefined;
    if (known !== undefined) return await known;
    const service = start();
    this.#started.set(name, service);
    return await service.catch((error: unknown) => {
      if (this.#started.get(name) === service) this.#started.delete(name);
      throw error;
    });
  }

  /** Resolves to the service with this name, or to undefined if it has not been started. */
  async find<S extends Service>(name: string): Promise<S | undefined> {
    return (await this.#started.get(name)?.catch(() => undefined)) as S | undefined;
  }

  /** Stops all services, including those that are still starting. */
  async stop(): Promise<void> {
    const services = [...this.#started.values()];
    this.#started.clear();
    await Promise.all(services.map(async (service) => (await service.catch(() => undefined))?.stop()));
  }
}
