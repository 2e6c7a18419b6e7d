// The job libraries. Each runs with its default settings, and gets only a URL.
import { existsSync } from "node:fs";
import { availableParallelism } from "node:os";
import { hasRedisPy, PYTHON } from "../libraries/python.ts";

export interface JobLibrary {
  readonly name: string;
  /** The Debian package that this machine lacks, if any. */
  readonly missingPackage?: string | undefined;
  /** The commands run in programs/. */
  readonly producer: readonly string[];
  readonly worker: readonly string[];
  readonly storesResults: boolean;
  /** True if the worker exits when it loses a connection during a job. It then needs a process manager. */
  readonly exitsOnDisconnect?: boolean;
  /** Set if the worker removes a job from a list before it records the job elsewhere. A disconnect can drop such a job. */
  readonly pops?: { readonly list: string; readonly maxInFlight: number };
}

const missingPythonPackage = (name: string): string | undefined =>
  existsSync(`/usr/lib/python3/dist-packages/${name}`) ? undefined : `python3-${name}`;

export const JOB_LIBRARIES: readonly JobLibrary[] = [
  {
    name: "Sidekiq",
    missingPackage: existsSync("/usr/bin/sidekiq") ? undefined : "ruby-sidekiq",
    producer: ["/usr/bin/ruby", "sidekiq_jobs.rb"],
    worker: ["/usr/bin/sidekiq", "--require", "./sidekiq_jobs.rb"],
    storesResults: false,
    // One job per thread.
    pops: { list: "queue:default", maxInFlight: 10 },
  },
  {
    name: "Celery",
    missingPackage: hasRedisPy ? missingPythonPackage("celery") : "python3-redis",
    producer: [PYTHON, "celery_jobs.py"],
    worker: [PYTHON, "-m", "celery", "--app", "celery_jobs", "worker"],
    storesResults: true,
    // One running job and four prefetched jobs per CPU.
    pops: { list: "celery", maxInFlight: 5 * availableParallelism() },
  },
  {
    name: "RQ",
    missingPackage: missingPythonPackage("rq"),
    producer: [PYTHON, "rq_jobs.py"],
    worker: ["/usr/bin/rq", "worker"],
    storesResults: true,
    exitsOnDisconnect: true,
    pops: { list: "rq:queue:default", maxInFlight: 1 },
  },
  {
    name: "BullMQ",
    producer: [process.execPath, "bullmq-jobs.ts"],
    worker: [process.execPath, "bullmq-jobs.ts", "worker"],
    storesResults: true,
  },
];
