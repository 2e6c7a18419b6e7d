// A worker process of the sweeps. It runs each job that its parent sends, and replies with the outcome.
import type { Job } from "./jobs.ts";
import { runJob } from "./run-job.ts";

process.on("message", (job: Job) => process.send!(runJob(job)));
process.on("disconnect", () => process.exit());
