// Renders samples in the Prometheus text format.
import type { Registry } from "@prometheus-io/client";
import { helpText } from "./names.ts";

export type Labels = Readonly<Record<string, string>>;

export interface Sample {
  /** Without the prefix `redis_`. */
  readonly name: string;
  readonly value: number;
  readonly labels: Labels;
  readonly isCounter: boolean;
}

/** Returns the text and its content type. Counters with the same name and labels are summed. */
export async function expose(
  samples: readonly Sample[],
): Promise<{ readonly text: string; readonly type: string }> {
  // Loaded by the first scrape. The package's index would also load node:https and open a BroadcastChannel.
  const { default: Counter } = await import("@prometheus-io/client/lib/counter.js");
  const { default: Gauge } = await import("@prometheus-io/client/lib/gauge.js");
  const { default: Registry } = await import("@prometheus-io/client/lib/registry.js");
  const registry = new Registry();
  for (const { name, value, labels, isCounter } of samples) {
    const options = {
      name: `redis_${name}`,
      help: helpText(name),
      labelNames: Object.keys(labels),
      registers: [registry],
    };
    if (isCounter) registered(registry, options.name, () => new Counter(options)).inc(labels, value);
    else registered(registry, options.name, () => new Gauge(options)).set(labels, value);
  }
  return { text: await registry.metrics(), type: registry.contentType };
}

/** Returns the metric of this name, and creates it on first use. */
function registered<M>(registry: Registry, name: string, create: () => M): M {
  return (registry.getSingleMetric(name) as M | undefined) ?? create();
}
