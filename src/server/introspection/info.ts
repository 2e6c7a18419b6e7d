// INFO: sections of `field:value` lines, with Redis's names so that tools can parse them. Fields for features that
// slotmesh lacks (forks, I/O threads) are zero. A field that slotmesh does not measure is omitted.
import type { User } from "../../acl/users.ts";
import type { Config } from "../../config/config.ts";
import { type Field, FieldRenderer, type Section } from "../../resp/info-fields.ts";

const SECTION_NAMES = [
  "Server",
  "Clients",
  "Memory",
  "Persistence",
  "Threads",
  "Stats",
  "Replication",
  "CPU",
  "Hotkeys",
  "Modules",
  "Search",
  "Commandstats",
  "Errorstats",
  "Latencystats",
  "Cluster",
  "Keyspace",
  "Sentinel",
] as const;
const SENTINEL_SECTIONS = new Set(["Server", "Clients", "Stats", "CPU", "Sentinel"]);
const NON_DEFAULT_SECTIONS = new Set(["Commandstats", "Latencystats"]);

type SectionName = (typeof SECTION_NAMES)[number];
/** For each section, a function that reads its current fields. */
export type Sections<Name extends SectionName = SectionName> = Readonly<
  Record<Name, (reader?: User) => readonly Field[]>
>;

export const ratio = (part: number, whole: number): string => (whole === 0 ? 0 : part / whole).toFixed(2);

export class Info {
  readonly #renderers = SECTION_NAMES.map((name) => ({
    name,
    lowerName: name.toLowerCase(),
    renderer: new FieldRenderer(),
  }));

  constructor(
    private readonly config: Config,
    private readonly sections: Sections,
    private readonly indexes: { readonly isActive: boolean },
  ) {}

  /** A sentinel has only a few sections, and a server lacks the Sentinel section. */
  has(name: string): boolean {
    return this.config.isSentinel ? SENTINEL_SECTIONS.has(name) : name !== "Sentinel";
  }

  read(isWanted: (name: string) => boolean): readonly Section[] {
    return SECTION_NAMES.filter((name) => this.has(name) && isWanted(name)).map((name) => [
      name,
      this.sections[name](),
    ]);
  }

  /**
   * Returns the reply, one character per byte.
   * @param requested lower-case section names; empty selects the default sections
   */
  render(requested: ReadonlySet<string>, reader?: User): string {
    const all = requested.has("all") || requested.has("everything");
    const byDefault = requested.size === 0 || requested.has("default");
    let text = "";
    for (const { name, lowerName, renderer } of this.#renderers) {
      const isNamed = requested.has(lowerName);
      const isWanted = isNamed || all || (byDefault && !NON_DEFAULT_SECTIONS.has(name));
      if (!isWanted || !this.has(name)) continue;
      // Search appears only on request or while an index exists.
      if (name === "Search" && !isNamed && !this.indexes.isActive) continue;
      const fields = this.sections[name](reader);
      text += `${text === "" ? "" : "\r\n"}# ${name}\r\n${renderer.render(fields)}`;
    }
    return text;
  }
}
