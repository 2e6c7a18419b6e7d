// Explores the configurations whose names contain the argument, the large ones included. Default: all.
import { CONFIGURATIONS, LARGE_CONFIGURATIONS } from "./configurations.ts";
import { explore, traceOf } from "./explorer.ts";
import { modelOf } from "./protocol.ts";

const [filter = ""] = process.argv.slice(2);
const all = Object.entries({ ...CONFIGURATIONS, ...LARGE_CONFIGURATIONS });
const chosen = all.filter(([name]) => name.includes(filter));
if (chosen.length === 0) {
  console.error(
    `no configuration matches '${filter}'; valid names:\n${all.map(([name]) => name).join("\n")}`,
  );
  process.exit(1);
}
for (const [name, bounds] of chosen) {
  const exploration = explore(modelOf(bounds));
  console.log(`${name}: ${exploration.stateCount} states\n${traceOf(exploration)}`.trimEnd());
  if (exploration.counterexample !== undefined) process.exitCode = 1;
}
