// The fields of one pool, as a configuration file names them: their defaults and types.
import { parseMemory } from "../../config/kinds.ts";
import { absolute, directoryOf } from "../../io/disk.ts";
import { memoryShareBytes } from "../../io/resources.ts";
import { TLS_DEFAULTS, type TlsSettingName } from "./tls-names.ts";

const MIN_OUTPUT_LIMIT_BYTES = 1_048_576;
const MEMORY_DIVISOR = 4;

export const DEFAULTS = {
  listen: "",
  hash: "fnv1a_64",
  hash_tag: "",
  distribution: "ketama",
  redis: true,
  redis_user: "",
  redis_auth: "",
  acl_file: "",
  protected_mode: true,
  redis_db: 0,
  timeout: 0,
  preconnect: false,
  client_connections: 0,
  client_input_limit: "2gb", // like the next one, at most a share of the memory
  client_output_limit: "512mb",
  server_connections: 1,
  auto_eject_hosts: false,
  server_failure_limit: 2,
  server_retry_timeout: 30_000,
  sentinel_user: "",
  sentinel_auth: "",
  fan_out: false,
  compat_version: "8", // accepted without effect
  stats_port: 0,
  workers: 1,
  read_from: "master",
  backlog: 512,
  tcpkeepalive: false,
  reuseport: false,
  ...TLS_DEFAULTS,
} as const;

export const LISTS = ["servers", "sentinels", "cluster"] as const;

type Name = keyof typeof DEFAULTS | TlsSettingName;

export interface SettingsSource {
  /** The path of the YAML file. */
  readonly file: string;
  /** Receives the path of each further file whose change should reload the configuration. */
  onDependency(path: string): void;
}

export type Fail = (node: unknown, reason: string) => never;

export interface Field {
  readonly value?: string | number | boolean | Uint8Array;
  /** The elements of a list. */
  readonly items?: readonly { readonly text: string; readonly node?: unknown }[];
  /** The place in the file. */
  readonly node?: unknown;
}

export class PoolFields {
  constructor(
    readonly name: string,
    private readonly fields: ReadonlyMap<string, Field>,
    readonly fail: Fail,
    readonly source: SettingsSource,
  ) {}

  #value(name: Name): Field["value"] {
    return this.fields.get(name)?.value ?? DEFAULTS[name as keyof typeof DEFAULTS];
  }

  list(name: (typeof LISTS)[number]): NonNullable<Field["items"]> {
    return this.fields.get(name)?.items ?? [];
  }

  refuse(name: string, reason: string): never {
    return this.fail(this.node(name), reason);
  }

  number(name: Name, min = 0): number {
    const value = this.#value(name);
    if (typeof value === "number" && Number.isSafeInteger(value) && value >= min) return value;
    return this.refuse(name, `'${name}' must be an integer of at least ${min}, not '${value}'`);
  }

  memory(name: Name): number {
    const bytes = Number(parseMemory(String(this.#value(name))));
    if (!this.has(name)) return Math.min(bytes, memoryShareBytes(MEMORY_DIVISOR));
    if (bytes >= MIN_OUTPUT_LIMIT_BYTES && Number.isSafeInteger(bytes)) return bytes;
    return this.refuse(
      name,
      `'${name}' must be a size of at least 1mb, such as '512mb', not '${this.#value(name)}'`,
    );
  }

  flag(name: Name): boolean {
    const value = this.#value(name);
    if (typeof value === "boolean") return value;
    if (value === "yes" || value === "no") return value === "yes";
    return this.refuse(name, `'${name}' must be true or false, not '${value}'`);
  }

  oneOf<Word extends string>(name: Name, words: readonly Word[]): Word {
    const value = this.#value(name);
    return (
      words.find((word) => word === value) ??
      this.refuse(name, `'${name}' must be one of ${words.join(", ")}`)
    );
  }

  /** The settings that the file contains. */
  get names(): readonly string[] {
    return [...this.fields.keys()];
  }

  has(name: string): boolean {
    return this.fields.has(name);
  }

  get hasOwnUsers(): boolean {
    return this.has("users") || this.has("acl_file");
  }

  node(name: string): unknown {
    return this.fields.get(name)?.node;
  }

  /** Resolves a path against the directory of the YAML file. */
  path(name: Name): string {
    if (this.text(name) === "") this.refuse(name, `'${name}' has no value`);
    return absolute(this.text(name), directoryOf(this.source.file));
  }

  /** Returns the bytes of a `!!binary` value, or else the text. */
  credential(name: Name): string | Uint8Array {
    const value = this.#value(name);
    return value instanceof Uint8Array ? value : this.text(name);
  }

  text(name: Name): string {
    return String(this.#value(name));
  }
}
