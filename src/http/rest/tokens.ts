// Maps tokens to logins. A token stands for a user name and a password, and works while the server accepts them.
import { DEFAULT_USER } from "../../acl/users.ts";
import { fromUnicode } from "../../base/byte-text.ts";
import { errorReplyOf, shortReasonOf } from "../../client/errors.ts";
import { processMs } from "../../io/clock.ts";
import { digest } from "../../io/hash.ts";
import { randomHex } from "../../io/random.ts";
import { StartError } from "../../io/serving/start-error.ts";
import { ReplyError } from "../../resp/errors.ts";
import type { Backend, LoginProfile } from "./backend.ts";
import type { Credentials, TokenOptions } from "./options.ts";

const TOKEN_BYTES = 24;
/** A connection stays authenticated when its user is disabled or gets a new password, so the login is repeated. */
const RECHECK_MS = 1000;

export class Login {
  #acceptedAtMs = processMs();
  #checking: Promise<boolean> | undefined;

  constructor(
    readonly token: string,
    readonly profile: LoginProfile,
    readonly isReadOnly: boolean,
    private readonly backend: Backend,
  ) {}

  get needsCheck(): boolean {
    return processMs() - this.#acceptedAtMs > RECHECK_MS;
  }

  /** Resolves to false if the server rejects the login. An unreachable server rejects nothing. */
  isAccepted(): Promise<boolean> {
    if (!this.needsCheck) return Promise.resolve(true);
    return (this.#checking ??= this.#check().finally(() => (this.#checking = undefined)));
  }

  async #check(): Promise<boolean> {
    if (await this.backend.rejects(this.profile)) return false;
    this.#acceptedAtMs = processMs();
    return true;
  }

  /** Takes a time that depends only on the length of `token`. */
  hasToken(token: string): boolean {
    const own = this.token;
    let difference = token.length ^ own.length;
    for (let i = 0; i < token.length; i++) difference |= token.charCodeAt(i) ^ own.charCodeAt(i % own.length);
    return difference === 0;
  }
}

export class Tokens {
  /** By the token's digest, so the time of a lookup reveals nothing about a token. */
  readonly #logins = new Map<string, Login>();
  /** The logins with random tokens, by their options. */
  readonly #generated = new Map<string, Login>();
  /** Like `#generated`, for ACL RESTTOKEN. */
  readonly #issued = new Map<string, Login>();

  constructor(
    private readonly backend: Backend,
    private readonly maxIssuedCount: number,
  ) {}

  find(token: string): Login | undefined {
    return this.#logins.get(digest("sha256", token));
  }

  /** Rejects with a StartError. */
  async add({ token, readOnly = false, ...credentials }: TokenOptions): Promise<string> {
    if (token !== undefined && !/^[!-~]+$/.test(token))
      throw new StartError("a token must consist of printable ASCII characters, without spaces");
    const profile = this.backend.createProfile(credentials, readOnly);
    await this.backend.verify(profile).catch((error: unknown) => {
      throw new StartError(
        `cannot log in as '${credentials.username ?? DEFAULT_USER}': ${shortReasonOf(error)}`,
      );
    });
    if (token === undefined) return this.#generate(this.#generated, profile, readOnly);
    if (this.find(token) !== undefined) throw new StartError("two logins have the same token");
    return this.#register(token, profile, readOnly).token;
  }

  /** Forgets a token, and returns its login. */
  remove(token: string): Login | undefined {
    const login = this.find(token);
    this.#logins.delete(digest("sha256", token));
    if (login === undefined) return undefined;
    const key = keyOf(login.profile, login.isReadOnly);
    for (const known of [this.#generated, this.#issued]) if (known.get(key) === login) known.delete(key);
    this.backend.release(login.profile);
    return login;
  }

  /** Implements ACL RESTTOKEN. Rejects with a ReplyError. */
  async issue(credentials: Credentials): Promise<string> {
    const profile = this.backend.createProfile(credentials);
    await this.backend.verify(profile).catch((error: unknown) => {
      throw new ReplyError(fromUnicode(errorReplyOf(error) ?? `ERR ${shortReasonOf(error)}`));
    });
    const isOverLimit = (): boolean =>
      this.#issued.size >= this.maxIssuedCount && !this.#issued.has(keyOf(profile, false));
    if (isOverLimit()) await this.#removeRejected();
    if (isOverLimit())
      throw new ReplyError(`ERR too many issued tokens: the limit is ${this.maxIssuedCount}`);
    return this.#generate(this.#issued, profile, false);
  }

  async #removeRejected(): Promise<void> {
    for (const login of this.#issued.values()) if (!(await login.isAccepted())) this.remove(login.token);
  }

  #generate(known: Map<string, Login>, profile: LoginProfile, isReadOnly: boolean): string {
    const key = keyOf(profile, isReadOnly);
    const login = known.getOrInsertComputed(key, () =>
      this.#register(randomHex(TOKEN_BYTES), profile, isReadOnly),
    );
    return login.token;
  }

  #register(token: string, profile: LoginProfile, isReadOnly: boolean): Login {
    const login = new Login(token, profile, isReadOnly, this.backend);
    this.#logins.set(digest("sha256", token), login);
    return login;
  }
}

const keyOf = ({ login }: LoginProfile, isReadOnly: boolean): string =>
  JSON.stringify([login.username ?? DEFAULT_USER, login.password, isReadOnly]);
