// The nested statistics that each proxy worker process keeps, and their aggregation across processes.

export interface StatsTree {
  readonly [name: string]: number | StatsTree;
}

/** Returns true if a statistic is a timestamp. Timestamps are aggregated by taking the latest. */
const isTimestamp = (name: string): boolean => name.endsWith("_at");

/** Aggregates the statistics of several processes: sums the counters and keeps the latest timestamps. */
export function aggregateStats(all: readonly StatsTree[]): StatsTree {
  const sums: Record<string, number | StatsTree> = {};
  for (const numbers of all) {
    for (const [name, value] of Object.entries(numbers)) {
      const before = sums[name];
      if (typeof value === "object")
        sums[name] = typeof before === "object" ? aggregateStats([before, value]) : value;
      else if (typeof before === "number")
        sums[name] = isTimestamp(name) ? Math.max(before, value) : before + value;
      else sums[name] = value;
    }
  }
  return sums;
}
