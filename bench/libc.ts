// The Linux system calls that the benchmarks need and that Bun does not expose.
import { dlopen, type Library } from "bun:ffi";

const SIGNATURES = {
  clock_getcpuclockid: { args: ["i32", "ptr"], returns: "i32" },
  clock_gettime: { args: ["i32", "ptr"], returns: "i32" },
  socket: { args: ["i32", "i32", "i32"], returns: "i32" },
  setsockopt: { args: ["i32", "i32", "i32", "ptr", "u32"], returns: "i32" },
  connect: { args: ["i32", "ptr", "u32"], returns: "i32" },
  ppoll: { args: ["ptr", "usize", "ptr", "ptr"], returns: "i32" },
  epoll_create1: { args: ["i32"], returns: "i32" },
  epoll_ctl: { args: ["i32", "i32", "i32", "ptr"], returns: "i32" },
  epoll_wait: { args: ["i32", "ptr", "i32", "i32"], returns: "i32" },
  read: { args: ["i32", "ptr", "usize"], returns: "i32" },
  write: { args: ["i32", "ptr", "usize"], returns: "i32" },
  close: { args: ["i32"], returns: "i32" },
  prctl: { args: ["i32", "usize"], returns: "i32" },
} as const;

let library: Library<typeof SIGNATURES> | undefined;

/** Opens the C library on first use, so that benchmarks without system calls also run on other systems. */
export function libc(): Library<typeof SIGNATURES>["symbols"] {
  library ??= dlopen("libc.so.6", SIGNATURES);
  return library.symbols;
}
