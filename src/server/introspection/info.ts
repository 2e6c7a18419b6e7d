// INFO: sections of `field:value` lines. Names and order are those of Redis 7.0, so that tools can parse
// them. Fields for features that slotmesh lacks (forks, I/O threads) are zero. The fields of Redis 8
// follow at the end of their section.
import type { Config } from "../../config/config.ts";
import { type Field, renderSections, type Section } from "../../resp/info-fields.ts";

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
export type Sections<Name extends SectionName = SectionName> = Readonly<Record<Name, () => readonly Field[]>>;

export const ratio = (part: number, whole: number): string => (whole === 0 ? 0 : part / whole).toFixed(2);

export class Info {
  constructor(
    private readonly config: Config,
    private readonly sections: Omit<Sections, "Threads">,
    private readonly redis8: Partial<Sections>,
    private readonly indexes: { readonly isActive: boolean },
  ) {}

  /** A sentinel has only a few sections, and a server lacks the Sentinel section. */
  has(name: string): boolean {
    return this.config.isSentinel ? SENTINEL_SECTIONS.has(name) : name !== "Sentinel";
  }

  read(isWanted: (name: string) => boolean, withRedis8 = true): readonly Section[] {
    const sources: readonly Partial<Sections>[] = withRedis8 ? [this.sections, this.redis8] : [this.sections];
    const names = SECTION_NAMES.filter((name) => this.has(name) && isWanted(name));
    return names
      .filter((name) => sources.some((source) => name in source))
      .map((name) => [name, sources.flatMap((source) => source[name]?.() ?? [])]);
  }

  /**
   * Returns the reply, one character per byte.
   * @param requested lower-case section names; empty selects the default sections
   */
  render(requested: ReadonlySet<string>): string {
    const all = requested.has("all") || requested.has("everything");
    const byDefault = requested.size === 0 || requested.has("default");
    const isWanted = (name: string): boolean =>
      all || (byDefault && !NON_DEFAULT_SECTIONS.has(name)) || requested.has(name.toLowerCase());
    // Redis 7.0 lacks these two sections, so they appear only on request or while their feature is in use.
    const isShown = ([name, fields]: Section): boolean =>
      requested.has(name.toLowerCase()) ||
      (name === "Search" ? this.indexes.isActive : name !== "Hotkeys" || fields.length > 0);
    return renderSections(this.read(isWanted, this.config.compatVersion === "8").filter(isShown));
  }
}
