// A BullMQ worker that takes a job and never finishes it. Tests kill this process to produce a stalled job.
//
//   bun hanging-worker.ts DEPLOYMENT_JSON QUEUE
import { Scope } from "../cleanup.ts";
import type { Deployment } from "./deployments.ts";
import { Queues } from "./queues.ts";

const [place, name] = process.argv.slice(2);
const never = new Promise<void>(() => {});
const take = ({ name: job }: { name: string }): Promise<void> => {
  console.log(`took ${job}`);
  return never;
};
// BullMQ checks for expired locks every `stalledInterval`. The first worker's value applies to all workers.
new Queues(new Scope(), JSON.parse(place!) as Deployment).work(name!, take, {
  lockDuration: 1000,
  stalledInterval: 200,
});
