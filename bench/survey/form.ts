// A form is one typical use of a command, with the data that it needs.
//
// Requests are written as templates. Spaces separate arguments, "; " separates requests, and backquotes enclose an
// argument with spaces. `#` stands for a key's number, and the argument `?` for the reply to `Form.capture`.

export interface Form {
  readonly name: string;
  /** The measured requests. A pass sends them once for each key number. */
  readonly requests: string;
  /** Creates the keys with one number. */
  readonly data: string;
  /**
   * With `writes` and `consumes`, the requests must change the data for every key number. With `consumes`, the data is
   * created again before each pass, outside the measurement.
   */
  readonly effect: "reads" | "writes" | "consumes";
  /** The number of keys, for a slow form. Default: 2048. */
  readonly keys?: number;
  /** Runs once, before the data is created. */
  readonly setUp?: string;
  /** Undoes `setUp`. */
  readonly tearDown?: string;
  /** A request whose reply, or the last element of its reply, replaces `?`. */
  readonly capture?: string;
  /** The requests of another client, which then stays connected and discards its input. */
  readonly bystander?: string;
  /** A field of INFO that must be above 0 after a pass, as proof that a feature is in use. */
  readonly evidence?: string;
  /** The requests may look up keys that do not exist. */
  readonly misses?: true;
}

/** A template, or a template with further properties. The default name is the template. */
type Entry = string | (Partial<Form> & Pick<Form, "requests">);
type FormBuilder = (data: string, entries: readonly Entry[]) => Form[];

const builderOf =
  (effect: Form["effect"]): FormBuilder =>
  (data, entries) =>
    entries.map((entry) => {
      const given = typeof entry === "string" ? { requests: entry } : entry;
      return { name: given.requests.replaceAll(/:?#|`/g, ""), data, effect, ...given };
    });

export const reads: FormBuilder = builderOf("reads");
export const writes: FormBuilder = builderOf("writes");
export const consumes: FormBuilder = builderOf("consumes");

/** Joins the texts for 0 to 9. */
export const ten = (textOf: (index: number) => string, separator = " "): string =>
  Array.from({ length: 10 }, (_, i) => textOf(i)).join(separator);

/** Splits a template into requests and their arguments. */
export function parseTemplate(template = ""): string[][] {
  if (template === "") return [];
  return template
    .split("; ")
    .map((request) => Array.from(request.matchAll(/`([^`]*)`|\S+/g), ([word, quoted]) => quoted ?? word));
}
