import { useEffect } from "preact/hooks";
import type { SlotValues } from "../../polling/model.ts";
import type { MapMode } from "../hooks/dashboard.ts";
import { useRequest } from "../hooks/request.ts";

const POLL_MS = 1000;

/** Polls the values that a mode needs, one request at a time and only while the tab is visible. */
export function useSlotValues(mode: MapMode): {
  values?: SlotValues | undefined;
  error?: string | undefined;
} {
  const { run, result, error } = useRequest<{ mode: MapMode; values: SlotValues } | undefined>();
  useEffect(() => {
    let isPending = false;
    const poll = async (): Promise<void> => {
      if (isPending) return;
      isPending = true;
      // When polling is suspended, discard the values, because they will be stale when it resumes.
      await run(async (call) =>
        mode === "owner" || document.hidden ? undefined : { mode, values: await call("slots", { by: mode }) },
      );
      isPending = false;
    };
    void poll();
    const timer = mode === "owner" ? undefined : setInterval(poll, POLL_MS);
    return () => clearInterval(timer);
  }, [mode]);
  return { values: result?.mode === mode ? result.values : undefined, error };
}
