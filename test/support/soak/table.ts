// The soaks. Every test file belongs to exactly one.
import { sourcesBelow } from "../sources.ts";

export interface Soak {
  readonly name: string;
  readonly summary: string;
  /** What the soak needs in addition to `bun run test all`. Tests that lack a program or root are skipped. */
  readonly needs?: string;
  /** The folders of test/ that the soak runs with all repetitions, in addition to test/soak/NAME/. */
  readonly groups?: readonly string[];
  /** The files that loop until `soakDeadlineAtMs`. Paths are relative to test/, and may be prefixes. */
  readonly loops?: readonly string[];
  /** The files with a test of a fixed size that can overrun the deadline by minutes. Paths are as in `loops`. */
  readonly overruns?: readonly string[];
}

export const SOAKS: readonly Soak[] = [
  {
    name: "application",
    summary: "job queues, documents, events and HTTP on three hosts, through faults and operations",
    needs: "Sidekiq, Celery and RQ",
    loops: ["soak/application/application.test.ts"],
    overruns: ["soak/application/job-queues.test.ts"],
  },
  {
    name: "embedded",
    summary: "workers of node:cluster and PM2 share openServer(), and are killed, frozen and reloaded",
    needs: "the npm registry",
    loops: ["soak/embedded/"],
  },
  {
    name: "bucket",
    summary: "BullMQ on openServer() with a bucket, while its process is killed and its directory deleted",
    needs: "MinIO",
    loops: ["soak/bucket/"],
  },
  {
    name: "simulator",
    summary: "the simulators, with fresh seeds and all variants",
    groups: ["sim", "model"],
    loops: [
      "sim/chaos.test.ts",
      "sim/sentinel/chaos.test.ts",
      "sim/whole/bucket/seeds.test.ts",
      "sim/whole/chaos/seeds.test.ts",
    ],
  },
  {
    name: "fuzzing",
    summary: "damaged files and requests, model tests, and random comparisons with Redis",
    groups: ["unit", "conformance"],
    loops: ["soak/fuzzing/", "unit/engine/rdb-fuzzing.test.ts", "unit/proxy/fuzz.test.ts"],
  },
  {
    name: "kills",
    summary: "real nodes under load are killed, paused and partitioned, and their disks fail",
    needs: "root, nftables, loop devices and an idle machine",
    loops: [
      "soak/kills/acked-failovers.test.ts",
      "soak/kills/aof.test.ts",
      "soak/kills/busy-cluster.test.ts",
      "soak/kills/reshard.test.ts",
      "soak/kills/slot-migrations.test.ts",
    ],
  },
  {
    name: "variants",
    summary: "the end-to-end tests with every runtime, peer, package manager and size",
    needs: "redis-py and the npm registry",
    groups: ["e2e", "compatibility"],
    overruns: ["e2e/install/"],
  },
  {
    name: "deploy",
    summary: "hosts, the files of docs/deploy/ and Sentinel's scripts on simulated machines",
    needs: "root, dnsmasq, arping, bubblewrap, systemd, promtool, docker-compose, etcd and Kubernetes",
    overruns: ["soak/deploy/hosts.test.ts", "soak/deploy/kubernetes.test.ts"],
  },
  {
    name: "platforms",
    summary:
      "the package and the executables on arm64 under qemu and on Windows under Wine, and the Dockerfile",
    needs: "root on x86-64 Debian, Linux 6.7, micromamba and the npm registry; it installs 3 GB of programs",
    overruns: ["soak/platforms/"],
  },
  {
    name: "large",
    summary: "full nodes, large copies and reshardings, and the conformance tests under Node and Deno",
    needs: "10 GB of memory and of disk space; one test needs 20 GiB and 25 GiB",
    overruns: ["soak/large/"],
  },
];

/** Returns the soak's test files, relative to the project root. */
export function filesOf({ name, groups = [] }: Soak): string[] {
  const folders = [`soak/${name}`, ...groups].map((folder) => `${folder}/`);
  return sourcesBelow("test").filter((file) => file.endsWith(".test.ts") && isListed(file, folders));
}

/** @param prefixes relative to test/ */
export function isListed(file: string, prefixes: readonly string[] = []): boolean {
  return prefixes.some((prefix) => file.startsWith(`test/${prefix}`));
}
