// The YAML settings of one pool: their names, defaults and types. Each error names the line of its setting.
import { isMap, isScalar, isSeq, type Pair, type Scalar } from "yaml";
import { parseMemory } from "../../config/kinds.ts";
import { nearest } from "../../config/nearest.ts";
import { absolute, directoryOf } from "../../io/disk.ts";
import { TLS_DEFAULTS, type TlsSettingName } from "./tls-names.ts";

const MIN_OUTPUT_LIMIT_BYTES = 1_048_576;

const DEFAULTS = {
  hash: "fnv1a_64",
  hash_tag: "",
  distribution: "ketama",
  redis: true,
  redis_user: "",
  redis_auth: "",
  acl_file: "",
  redis_db: 0,
  timeout: 0,
  preconnect: false,
  client_connections: 0,
  client_input_limit: "2gb",
  client_output_limit: "512mb",
  server_connections: 1,
  auto_eject_hosts: false,
  server_failure_limit: 2,
  server_retry_timeout: 30_000,
  sentinel_user: "",
  sentinel_auth: "",
  fan_out: false,
  refuse_partial: false,
  compat_version: "7.0",
  stats_port: 0,
  workers: 1,
  read_from: "master",
  backlog: 512,
  tcpkeepalive: false,
  reuseport: false,
  ...TLS_DEFAULTS,
} as const;

const LISTS = ["servers", "sentinels", "cluster"] as const;
const KNOWN = ["listen", "users", ...LISTS, ...Object.keys(DEFAULTS)];

type Values = Record<keyof typeof DEFAULTS | TlsSettingName, string | number | boolean>;

export interface SettingsSource {
  /** The path of the YAML file. */
  readonly file: string;
  /** Receives the path of each further file whose change should reload the configuration. */
  onDependency(path: string): void;
}

type Fail = (node: unknown, reason: string) => never;

/** Returns a node's text before YAML gives it a type: to Twemproxy, `007` and `null` are plain text. */
export function textOf(node: unknown): string {
  return isScalar(node) && typeof node.value !== "string" ? (node.source ?? String(node)) : String(node);
}

/** Converts a scalar to the type of its setting. Quotes make no difference, as in Twemproxy. */
function valueOf(name: string, scalar: Scalar): string | number | boolean {
  const kind = typeof DEFAULTS[name as keyof typeof DEFAULTS];
  const text = textOf(scalar);
  if (kind === "number" && /^\d+$/.test(text)) return Number(text);
  if (kind === "boolean" && (text === "true" || text === "false")) return text === "true";
  return typeof scalar.value === kind ? (scalar.value as string | number | boolean) : text;
}

/** Also true for an unquoted password that starts with `!`, which YAML reads as the tag of an empty value. */
const isBlank = ({ type, source }: Scalar): boolean => type === "PLAIN" && source === "";

export class PoolFields {
  readonly name: string;
  readonly #values: Values = { ...DEFAULTS };
  readonly #nodes = new Map<string, unknown>();
  readonly #lists = new Map<string, readonly { readonly text: string; readonly node: unknown }[]>();

  constructor(
    private readonly pair: Pair,
    readonly fail: Fail,
    readonly source: SettingsSource,
  ) {
    this.name = textOf(pair.key);
    const { value } = pair;
    if (!isMap(value)) return fail(pair.key, `the pool ${this.name} has no settings`);
    for (const setting of value.items) this.#set(setting);
  }

  #set({ key, value }: Pair): void {
    const name = textOf(key);
    if (!KNOWN.includes(name)) {
      const suggested = nearest(
        name,
        KNOWN.map((known) => known.replaceAll("_", "-")),
      )?.replaceAll("-", "_");
      // After a mistyped separator, the key includes the value, which may be a password.
      const shown = name.replace(/([ \t:=]).*/s, "$1...");
      this.fail(
        key,
        `unknown setting '${shown}'${suggested === undefined ? "" : `: did you mean '${suggested}'?`}`,
      );
    }
    this.#nodes.set(name, value);
    if (name === "users") return;
    if ((LISTS as readonly string[]).includes(name)) {
      if (!isSeq(value) || !value.items.every((item) => isScalar(item)))
        this.fail(key, `'${name}' must be a list of plain values, one per line`);
      else
        this.#lists.set(
          name,
          value.items.map((node) => ({ text: textOf(node), node })),
        );
    } else if (!isScalar(value) || isBlank(value)) this.fail(key, `'${name}' has no value`);
    else if (name !== "listen") this.#values[name as keyof Values] = valueOf(name, value);
  }

  list(name: (typeof LISTS)[number]): readonly { readonly text: string; readonly node: unknown }[] {
    return this.#lists.get(name) ?? [];
  }

  refuse(name: string, reason: string): never {
    return this.fail(this.#nodes.get(name) ?? this.pair.key, reason);
  }

  number(name: keyof Values, min = 0): number {
    const value = this.#values[name];
    if (typeof value === "number" && Number.isSafeInteger(value) && value >= min) return value;
    return this.refuse(name, `'${name}' must be an integer of at least ${min}, not '${value}'`);
  }

  memory(name: keyof Values): number {
    const bytes = Number(parseMemory(String(this.#values[name])));
    if (bytes >= MIN_OUTPUT_LIMIT_BYTES && Number.isSafeInteger(bytes)) return bytes;
    return this.refuse(
      name,
      `'${name}' must be a size of at least 1mb, such as '512mb', not '${this.#values[name]}'`,
    );
  }

  flag(name: keyof Values): boolean {
    const value = this.#values[name];
    if (typeof value === "boolean") return value;
    if (value === "yes" || value === "no") return value === "yes";
    return this.refuse(name, `'${name}' must be true or false, not '${value}'`);
  }

  oneOf<Word extends string>(name: keyof Values, words: readonly Word[]): Word {
    const value = this.#values[name];
    return (
      words.find((word) => word === value) ??
      this.refuse(name, `'${name}' must be one of ${words.join(", ")}`)
    );
  }

  /** The settings that the file contains. */
  get names(): readonly string[] {
    return [...this.#nodes.keys()];
  }

  has(name: string): boolean {
    return this.#nodes.has(name);
  }

  node(name: string): unknown {
    return this.#nodes.get(name);
  }

  /** Resolves a path against the directory of the YAML file. */
  path(name: keyof Values): string {
    if (this.text(name) === "") this.refuse(name, `'${name}' has no value`);
    return absolute(this.text(name), directoryOf(this.source.file));
  }

  /** Returns the bytes of a `!!binary` value, or else the text. */
  credential(name: keyof Values): string | Uint8Array {
    const { value } = (this.#nodes.get(name) ?? {}) as Partial<Scalar>;
    return value instanceof Uint8Array && value.length > 0 ? value : this.text(name);
  }

  text(name: keyof Values): string {
    return String(this.#values[name]);
  }
}
