// Calls openServer with the JSON options in its argument, and then evaluates each line of its input. It prints one
// line of JSON for the call and for each input line.
import { createInterface } from "node:readline";
import { openServer } from "../../../dist/index.js";

const report = (promise) =>
  promise.then(
    (value) => console.log(JSON.stringify({ value })),
    (error) => console.log(JSON.stringify({ error: `${error.name}: ${error.message}` })),
  );

const opening = openServer(JSON.parse(process.argv[2]));
await report(opening.then(({ url }) => url));
for await (const line of createInterface({ input: process.stdin })) {
  if (line === "") break;
  await report(opening.then(new Function("server", `return ${line}`)));
}
process.stdin.destroy();
