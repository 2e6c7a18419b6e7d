// The application: a queue of mails, and a worker that sends them.
import { type ConnectionOptions, Queue, Worker } from "bullmq";

export function startMailer(connection: ConnectionOptions, send: (to: string) => void) {
  const options = { connection, prefix: "{mails}" }; // the hash tag puts all keys in one slot
  const queue = new Queue<string>("mails", options);
  // A worker reconnects if its wait outlasts `drainDelay` seconds. During a failover, ioredis can hang in that reconnect.
  const worker = new Worker<string>("mails", async (job) => send(job.data), { ...options, drainDelay: 120 });
  return {
    schedule: (to: string, delayMs = 0) => queue.add("mail", to, { delay: delayMs }),
    countSent: () => queue.getCompletedCount(),
    async close() {
      await worker.close(true); // do not wait for the next job
      await queue.close();
    },
  };
}
