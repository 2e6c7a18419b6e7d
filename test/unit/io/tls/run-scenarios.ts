// Runs all TLS scenarios as a program. It prints only failures, and must exit without `process.exit`.
import { contextScenarios } from "./context-scenarios.ts";
import { Fixture } from "./fixture.ts";
import { handshakeScenarios } from "./handshake-scenarios.ts";
import { streamScenarios } from "./stream-scenarios.ts";

async function main(): Promise<void> {
  for (const [name, scenario] of Object.entries({
    ...contextScenarios,
    ...handshakeScenarios,
    ...streamScenarios,
  }))
    await Fixture.run(scenario).catch((error: unknown) => console.log(`${name}: ${String(error)}`));
  console.log("done");
}

void main();
