// The entry point of `bun run simulate`: the exhaustive sweeps if the first argument is `exhaustive`, or else random seeds.
import { argv } from "node:process";

await (argv[2] === "exhaustive" ? import("./exhaustive/main.ts") : import("./chaos/sweep.ts"));
