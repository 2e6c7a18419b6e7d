// The slot map itself: a canvas, an SVG overlay for everything that moves, and the cursor.
import type { TargetedPointerEvent, VNode } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { SLOT_COUNT } from "../../../../assembly/abi.ts";
import { useDashboard } from "../hooks/dashboard.ts";
import { useWidth } from "../hooks/width.ts";
import type { Heat } from "../model/heat.ts";
import { cellOf, COLUMNS, outlineOf, ROWS, slotAfterKey, slotAt } from "../model/map-geometry.ts";
import { paintMap } from "./painter.ts";

interface Props {
  readonly heat: Heat | undefined;
  readonly cursor: number | undefined;
  readonly cursorText: string;
  readonly onCursor: (slot: number | undefined) => void;
}

const TICKS = [0, 4096, 8192, 12_288, SLOT_COUNT - 1];

export function Surface({ heat, cursor, cursorText, onCursor }: Props): VNode {
  const dashboard = useDashboard();
  const canvas = useRef<HTMLCanvasElement>(null);
  const width = useWidth(canvas);
  useEffect(() => paintMap(canvas.current!, dashboard, heat), [dashboard, heat, width]);

  function onPointer({ currentTarget, clientX, clientY }: TargetedPointerEvent<HTMLElement>): void {
    const box = currentTarget.getBoundingClientRect();
    onCursor(slotAt((clientX - box.left) / box.width, (clientY - box.top) / box.height));
  }

  function onKeyDown(event: KeyboardEvent): void {
    const slot = slotAfterKey(cursor ?? 0, event.key);
    if (slot === undefined || event.altKey || event.metaKey || event.ctrlKey) return;
    event.preventDefault();
    onCursor(slot);
  }

  return (
    <div>
      <div
        class="map"
        tabIndex={0}
        role="slider"
        aria-label="Slot to inspect"
        aria-valuemin={0}
        aria-valuemax={SLOT_COUNT - 1}
        aria-valuenow={cursor ?? 0}
        aria-valuetext={cursorText}
        onPointerMove={onPointer}
        onPointerDown={onPointer}
        onPointerLeave={({ currentTarget, pointerType }) => {
          if (pointerType === "mouse" && currentTarget !== document.activeElement) onCursor(undefined);
        }}
        onFocus={() => onCursor(cursor ?? heat?.peakSlot ?? 0)}
        onBlur={() => onCursor(undefined)}
        onKeyDown={onKeyDown}
      >
        <canvas ref={canvas} />
        <svg viewBox={`0 0 ${COLUMNS} ${ROWS}`} preserveAspectRatio="none">
          {dashboard.recentMoves.map(({ atMs, slots }) => (
            <path key={atMs} class="moved" d={outlineOf(slots)} />
          ))}
          {dashboard.snapshot.migrations.map(({ slots }) => (
            <path class="migrating" d={outlineOf(slots)} />
          ))}
          {cursor !== undefined && <Crosshair slot={cursor} />}
        </svg>
      </div>
      <div class="ticks" aria-hidden="true">
        {TICKS.map((slot) => (
          <span>{slot}</span>
        ))}
      </div>
    </div>
  );
}

function Crosshair({ slot }: { readonly slot: number }): VNode {
  const [x, y] = cellOf(slot);
  return (
    <path class="crosshair" d={`M${x + 0.5} 0V${y - 1}m0 3V${ROWS}M0 ${y + 0.5}H${x - 1}m3 0H${COLUMNS}`} />
  );
}
