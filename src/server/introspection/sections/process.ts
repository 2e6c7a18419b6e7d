// The INFO sections about the process.
import { LEVEL_FIELD, PROTOCOL_LEVEL } from "../../../base/protocol-level.ts";
import { fromUnicode } from "../../../base/byte-text.ts";
import { BUILT_IN_MODULES, moduleFields } from "../../../commands/server/built-in-modules.ts";
import type { Config } from "../../../config/config.ts";
import { VERSION } from "../../../config/version.ts";
import { keyTimeUs, steadyMs } from "../../../io/clock.ts";
import { poller } from "../../../io/poller/process-poller.ts";
import {
  cpuSeconds,
  executable,
  multiplexingApi,
  operatingSystem,
  processId,
  threadCpuSeconds,
} from "../../../io/process.ts";
import { randomHex } from "../../../io/random.ts";
import { runtime } from "../../../io/runtime.ts";
import { serviceManager } from "../../../io/service-manager.ts";
import { commonNameFields } from "../../../io/tls/common-name.ts";
import { expiryFields } from "../../../io/tls/expiry.ts";
import { REDIS_VERSION } from "../../../resp/redis-version.ts";
import type { Field } from "../../../resp/info-fields.ts";
import type { NodeTls } from "../../connections/tls.ts";
import type { Sections } from "../info.ts";

/** @param shutdown `remainingMs` is how long a shutdown in progress may still wait for replicas */
export function processSections(
  config: Config,
  tls: NodeTls,
  status: { readonly isWarmingUp: boolean; readonly directoryLock: string | undefined },
  shutdown: { readonly remainingMs: number | undefined },
): Sections<"Server" | "CPU" | "Modules"> {
  const startedAtMs = steadyMs();
  const runId = randomHex(20);
  const os = fromUnicode(operatingSystem());
  const executablePath = fromUnicode(executable);
  const supervisor = serviceManager(config.value("supervised")) ?? "no";
  const serverFields = (): readonly Field[] => {
    const us = keyTimeUs();
    const uptime = Math.floor((steadyMs() - startedAtMs) / 1000);
    const { remainingMs } = shutdown;
    const zone = config.text("availability-zone");
    return [
      ["redis_version", REDIS_VERSION],
      ["slotmesh_version", VERSION],
      [LEVEL_FIELD, PROTOCOL_LEVEL],
      ["redis_git_sha1", "00000000"],
      ["redis_git_dirty", 0],
      ["redis_build_id", "0"],
      ["redis_mode", config.mode],
      ["os", os],
      ["arch_bits", 64],
      ["monotonic_clock", "POSIX clock_gettime"],
      ["multiplexing_api", multiplexingApi],
      ["polled_sockets", poller?.socketCount ?? 0],
      ["atomicvar_api", "none"],
      ["gcc_version", "0.0.0"],
      ["runtime", runtime],
      ["process_id", processId],
      ["process_supervised", supervisor],
      ["run_id", runId],
      ...(status.directoryLock === undefined ? [] : [["directory_lock", status.directoryLock] as const]),
      ["tcp_port", config.clientPort],
      ["server_time_usec", Math.floor(us)],
      ["uptime_in_seconds", uptime],
      ["uptime_in_days", Math.floor(uptime / 86400)],
      ["hz", config.number("hz")],
      ["configured_hz", config.number("hz")],
      ["lru_clock", Math.floor(us / 1e6) % 2 ** 24],
      ["executable", executablePath],
      ["config_file", fromUnicode(config.file ?? "")],
      ["io_threads_active", 0],
      ...listenerFields(config),
      ...(zone === "" ? [] : [["availability_zone", zone] as const]),
      ...expiryFields(tls.context),
      ...commonNameFields(tls.context),
      ...(status.isWarmingUp ? [["warm_up_in_progress", 1] as const] : []),
      ...(remainingMs === undefined ? [] : [["shutdown_in_milliseconds", remainingMs] as const]),
    ];
  };
  const modules = moduleFields(BUILT_IN_MODULES);
  return { Server: serverFields, CPU: cpuFields, Modules: () => modules };
}

/** The values are strings instead of attributes, because `bind` repeats. */
function listenerFields(config: Config): readonly Field[] {
  const binds = config.value("bind").map((host) => `bind=${host}`);
  const onPort = (name: string, port: number): string =>
    port === 0 ? "" : [`name=${name}`, ...binds, `port=${port}`].join(",");
  const path = config.text("unixsocket");
  return [
    onPort("tcp", config.number("port")),
    path === "" ? "" : `name=unix,bind=${path}`,
    onPort("tls", config.number("tls-port")),
  ].flatMap((text, i): Field[] => (text === "" ? [] : [[`listener${i}`, fromUnicode(text)]]));
}

function cpuFields(): readonly Field[] {
  const thread = threadCpuSeconds();
  const { user, system } = cpuSeconds();
  return [
    ["used_cpu_sys", system.toFixed(6)],
    ["used_cpu_user", user.toFixed(6)],
    ["used_cpu_sys_children", "0.000000"],
    ["used_cpu_user_children", "0.000000"],
    ...(thread === undefined
      ? []
      : ([
          ["used_cpu_sys_main_thread", thread.system.toFixed(6)],
          ["used_cpu_user_main_thread", thread.user.toFixed(6)],
        ] as const)),
  ];
}
