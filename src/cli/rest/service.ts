// Runs the HTTP API with the operator's tokens, and replaces those tokens on a reload.
import type { RestBackend, RestServerOptions } from "../../http/rest/options.ts";
import { RestServer } from "../../http/rest/server.ts";
import { reasonOf } from "../../io/reason.ts";
import { StartError } from "../../io/serving/start-error.ts";
import type { RestAccess } from "./endpoint.ts";
import type { TokenEntry } from "./tokens.ts";

/** Equal for two entries that differ only in their line. */
const keyOf = ({ token, username, password, isReadOnly }: TokenEntry): string =>
  JSON.stringify([token, username, password, isReadOnly]);

export class RestService {
  /** The valid tokens, by `keyOf`. */
  readonly #tokens = new Map<string, string>();
  #randomToken: string | undefined;

  private constructor(
    private readonly server: RestServer,
    private readonly backend: RestBackend,
  ) {}

  /** Opens the port once all tokens are valid. Rejects with a StartError, also if the login of any token fails. */
  static async start(
    backend: RestBackend,
    options: RestServerOptions,
    entries: readonly TokenEntry[],
  ): Promise<RestService> {
    const service = new RestService(await RestServer.open(backend, options), backend);
    try {
      for (const entry of entries) await service.#add(entry);
      await service.server.listen();
      return service;
    } catch (error) {
      await service.stop();
      throw error;
    }
  }

  get endpoint(): RestAccess {
    return { url: this.server.url, token: this.#randomToken };
  }

  get tokenCount(): number {
    return this.#tokens.size;
  }

  /**
   * Makes `entries` the only tokens, and returns the reason for each one whose login fails. Revocations come first,
   * so they take effect even if the servers are down. Calls must not overlap.
   */
  async replaceTokens(entries: readonly TokenEntry[]): Promise<readonly string[]> {
    const wanted = new Set(entries.map(keyOf));
    for (const [key, token] of this.#tokens) {
      if (wanted.has(key)) continue;
      this.server.revokeToken(token);
      this.#tokens.delete(key);
    }
    const failures: string[] = [];
    for (const entry of entries.filter((each) => !this.#tokens.has(keyOf(each))))
      await this.#add(entry).catch((error: unknown) => failures.push(reasonOf(error)));
    return failures;
  }

  stop(): Promise<void> {
    return this.server.stop();
  }

  async #add(entry: TokenEntry): Promise<void> {
    const { token, isReadOnly, origin } = entry;
    const hasLogin = entry.username !== undefined || entry.password !== undefined;
    const { username, password } = hasLogin ? entry : this.backend;
    try {
      const added = await this.server.addToken({ token, username, password, readOnly: isReadOnly });
      this.#tokens.set(keyOf(entry), added);
      if (token === undefined) this.#randomToken = added;
    } catch (error) {
      throw hasLogin && error instanceof StartError ? new StartError(`${origin}: ${error.message}`) : error;
    }
  }
}
