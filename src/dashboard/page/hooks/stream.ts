// Follows the server's event stream.
import { useEffect, useState } from "preact/hooks";
import { INITIAL_STATE, type LiveState, withUpdate } from "../model/live-state.ts";

const STALE_AFTER_MS = 4000;
/** Longer than `STALE_AFTER_MS`, so that a slow server gets to send its first update. */
const REOPEN_AFTER_MS = 15_000;
const RETRY_MS = 1000;

/** Returns a function that closes the stream. */
function follow(change: (next: (state: LiveState) => LiveState) => void): () => void {
  let source: EventSource | undefined;
  let timers: number[] = [];
  const markStale = (): void => change((state) => ({ ...state, isStale: true }));

  function setDeadlines(staleMs: number, reopenMs: number): void {
    timers.forEach(clearTimeout);
    timers = [setTimeout(markStale, staleMs), setTimeout(open, reopenMs)];
  }

  function open(): void {
    source?.close();
    source = new EventSource("events");
    setDeadlines(STALE_AFTER_MS, REOPEN_AFTER_MS);
    for (const name of ["permissions", "history", "timeline", "action"] satisfies (keyof LiveState)[])
      source.addEventListener(name, ({ data }) =>
        change((state) => ({ ...state, [name]: JSON.parse(data) })),
      );
    source.addEventListener("update", ({ data }) => {
      setDeadlines(STALE_AFTER_MS, REOPEN_AFTER_MS);
      change((state) => withUpdate(state, JSON.parse(data)));
    });
    // EventSource does not retry by itself after an error status.
    source.addEventListener("error", () => setDeadlines(0, RETRY_MS));
  }

  open();
  return () => {
    timers.forEach(clearTimeout);
    source?.close();
  };
}

export function useLiveState(): LiveState {
  const [state, setState] = useState(INITIAL_STATE);
  useEffect(() => follow(setState), []);
  return state;
}
