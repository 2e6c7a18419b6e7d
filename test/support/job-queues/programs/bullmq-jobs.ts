// A BullMQ producer or, with the argument `worker`, a worker. ../job-queue.ts describes the input and output.
import { createInterface } from "node:readline";
import { type Job, Queue, Worker } from "bullmq";

const connection = { url: process.env["REDIS_URL"]! };

async function report({ data: id }: Job<string>): Promise<string> {
  console.log(`ran ${id}`);
  return id.toUpperCase();
}

if (process.argv[2] === "worker") new Worker("jobs", report, { connection }).on("error", console.error);
else {
  // docs/developers/one-address.md advises several attempts with cluster-write-acks.
  const queue = new Queue("jobs", { connection, defaultJobOptions: { attempts: 10 } });
  for await (const line of createInterface(process.stdin)) {
    const [action, id = ""] = line.split(" ");
    try {
      if (action === "enqueue") console.log(`reply ${(await queue.add("report", id, { jobId: id })).id}`);
      else console.log(`reply ${(await queue.getJob(id))?.returnvalue}`);
    } catch (error) {
      console.log(`error ${String(error)}`);
    }
  }
}
