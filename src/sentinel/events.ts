// The inputs (events) and outputs (effects) of the sentinel state machine (machine.ts). Handling one event is
// called a step. A `ChannelId` identifies a connection, not a Pub/Sub channel.
import type { LogLevel } from "../cluster/events.ts";
import type { ReplyValue } from "../resp/reply-reader.ts";
import type { ChannelId } from "./instance.ts";
import type { ScriptExit } from "./scripts.ts";

export type SentinelEvent =
  /** Timer event, about every 50 ms. */
  | { readonly type: "tick" }
  /** The connection requested by a `connect` effect is established. */
  | { readonly type: "connected"; readonly channel: ChannelId; readonly localIp: string }
  /** A connection was lost or could not be established. Not sent after a `disconnect` effect. */
  | { readonly type: "closed"; readonly channel: ChannelId }
  /** One reply or Pub/Sub message, delivered in arrival order. */
  | { readonly type: "replied"; readonly channel: ChannelId; readonly value: ReplyValue }
  /** The result of a `resolve` effect. */
  | { readonly type: "resolved"; readonly host: string; readonly ip: string }
  /** The result of a `persist` effect: either `saved` or `saveFailed`. */
  | { readonly type: "saved" }
  | { readonly type: "saveFailed"; readonly reason: string }
  | { readonly type: "scriptStarted"; readonly job: number; readonly pid: number }
  | { readonly type: "scriptEnded"; readonly job: number; readonly ending: ScriptExit };

export type SentinelEffect =
  /**
   * Write the configuration file to disk before executing any later effect. This is always the first effect
   * of a step. After the step's remaining effects, deliver `saved` or `saveFailed`.
   */
  | { readonly type: "persist" }
  | { readonly type: "connect"; readonly channel: ChannelId; readonly ip: string; readonly port: number }
  | { readonly type: "disconnect"; readonly channel: ChannelId }
  /**
   * Send a request, queueing it if the connection is not established yet. Strings have one character per byte
   * (base/byte-text.ts).
   */
  | { readonly type: "send"; readonly channel: ChannelId; readonly request: readonly string[] }
  | { readonly type: "resolve"; readonly host: string }
  /**
   * Log a Sentinel event and publish it on the Pub/Sub channel `name`. Events at the `debug` level are only
   * logged.
   */
  | { readonly type: "event"; readonly level: LogLevel; readonly name: string; readonly text: string }
  | { readonly type: "log"; readonly level: LogLevel; readonly text: string }
  | { readonly type: "runScript"; readonly job: number; readonly command: readonly string[] }
  | { readonly type: "killScript"; readonly job: number }
  /** Simulate a crash of the process (SENTINEL SIMULATE-FAILURE). */
  | { readonly type: "crash" };
