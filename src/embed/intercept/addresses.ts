// The addresses and logins that `REDIS_URL`, `SLOTMESH_INTERCEPT` and `server.configure` add to `slotmesh/intercept`.
import { table } from "../../io/intercept/routes.ts";
import type { UrlLogin } from "../../io/transport/transport.ts";
import { parseRedisUrl, type RedisUrl, URL_FORM } from "../validation/redis-url.ts";
import { readAddress, readVariable } from "./settings.ts";

/** An address is never removed, because a client keeps its address after a variable has changed. */
export class Addresses {
  readonly logins: UrlLogin[] = [];
  /** Each `name=value` that has been read. */
  readonly #seen = new Set<string>();

  add({ host, port, logins }: RedisUrl): void {
    table.urlAddresses.add(host).add(`${host} ${port}`);
    this.logins.push(...logins.filter((login) => this.#remember("login", JSON.stringify(login))));
  }

  /** Called for each connection, because an application may load its .env file late. Returns the new errors. */
  readEnvironment(): string[] {
    const errors: string[] = [];
    const [text, list] = [readVariable("REDIS_URL"), readVariable("SLOTMESH_INTERCEPT")];
    if (this.#remember("REDIS_URL", text)) {
      const url = parseRedisUrl(text);
      if (url === undefined)
        errors.push(`slotmesh/intercept cannot intercept REDIS_URL: it must be ${URL_FORM}`);
      else this.add(url);
    }
    const entries = this.#remember("SLOTMESH_INTERCEPT", list) ? (list.match(/[^\s,]+/g) ?? []) : [];
    for (const [i, entry] of entries.entries()) {
      try {
        this.add(readAddress(`entry ${i + 1} of SLOTMESH_INTERCEPT`, entry, list));
      } catch (error) {
        errors.push((error as Error).message);
      }
    }
    return errors;
  }

  /** Returns true if the value is new and not empty. */
  #remember(name: string, value: string): boolean {
    const key = `${name}=${value}`;
    const isNew = value !== "" && !this.#seen.has(key);
    this.#seen.add(key);
    return isNew;
  }
}
