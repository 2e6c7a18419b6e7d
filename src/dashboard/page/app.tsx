// The frame of the page: the header, the connection notice and the current view.
import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { Actions } from "./actions/actions.tsx";
import { Hideable } from "./components/hideable.tsx";
import { Status } from "./components/status.tsx";
import { Console } from "./console/console.tsx";
import { Doctor } from "./doctor/doctor.tsx";
import { useConsoleSession } from "./hooks/console-session.ts";
import { DashboardContext, type MapMode } from "./hooks/dashboard.ts";
import { useHash } from "./hooks/hash.ts";
import { useLiveState } from "./hooks/stream.ts";
import { useTheme } from "./hooks/theme.ts";
import { Keys } from "./keys/keys.tsx";
import { overallCondition } from "./model/conditions.ts";
import type { LiveState } from "./model/live-state.ts";
import { Overview } from "./overview/overview.tsx";
import { Timeline } from "./timeline/timeline.tsx";

const VIEWS = [
  { hash: "#overview", title: "Overview", Content: Overview },
  { hash: "#doctor", title: "Doctor", Content: Doctor },
  { hash: "#timeline", title: "Timeline", Content: Timeline },
  { hash: "#keys", title: "Keys", Content: Keys },
  { hash: "#console", title: "Console", Content: Console },
  { hash: "#actions", title: "Actions", Content: Actions },
] as const;

function isApplicable({ Content }: (typeof VIEWS)[number], { snapshot, permissions }: LiveState): boolean {
  const kind = snapshot?.kind ?? "cluster";
  if (Content === Doctor) return kind !== "sentinel";
  return Content !== Actions || kind !== "standalone" || permissions.canInjectFaults;
}

export function App(): VNode {
  const live = useLiveState();
  const hash = useHash();
  const [theme, toggleTheme] = useTheme();
  const [mapMode, setMapMode] = useState<MapMode>("owner");
  const [database, setDatabase] = useState(0);
  const consoleSession = useConsoleSession();
  const { snapshot, isStale } = live;
  const views = VIEWS.filter((each) => isApplicable(each, live));
  const view = views.find((each) => each.hash === hash) ?? VIEWS[0];
  const condition = overallCondition(live);
  useEffect(() => {
    document.title = `${condition.text} · ${view.title} · slotmesh`;
  }, [condition.text, view]);
  return (
    <>
      <header class="masthead">
        <h1>
          <img src="icon.svg" alt="" width={20} height={20} />
          slotmesh
        </h1>
        <nav aria-label="Views">
          {views.map((each) => (
            <a key={each.hash} href={each.hash} aria-current={each === view && "page"}>
              {each.title}
            </a>
          ))}
        </nav>
        <p role="status">
          <Status {...condition} />
        </p>
        <button type="button" onClick={toggleTheme}>
          {theme === "dark" ? "Light" : "Dark"} theme
        </button>
      </header>
      <main class="stack">
        {isStale && <Disconnected />}
        {snapshot !== undefined && (
          // The timeline describes the past, so it is never stale.
          <Hideable isHidden={isStale && view.Content !== Timeline}>
            <DashboardContext.Provider
              value={{ ...live, snapshot, theme, mapMode, setMapMode, database, setDatabase, consoleSession }}
            >
              <view.Content />
            </DashboardContext.Provider>
          </Hideable>
        )}
      </main>
    </>
  );
}

function Disconnected(): VNode {
  return (
    <div class="card empty" role="alert">
      <h2>The dashboard server is not responding</h2>
      <p>Reconnecting… If you restarted the server, open the new URL that it printed.</p>
    </div>
  );
}
