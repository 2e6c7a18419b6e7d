import type { ComponentChildren, TargetedKeyboardEvent, VNode } from "preact";

interface Props {
  readonly label: string;
  readonly children: ComponentChildren;
}

const KEY_STEPS: Readonly<Record<string, number>> = { ArrowUp: -1, ArrowDown: 1, PageUp: -10, PageDown: 10 };

function moveFocus(event: TargetedKeyboardEvent<HTMLElement>): void {
  const step = KEY_STEPS[event.key];
  const controls = [...event.currentTarget.querySelectorAll<HTMLElement>('[tabindex="-1"]')];
  if (step === undefined || controls.length === 0) return;
  event.preventDefault();
  const index = controls.findIndex((control) => control === event.target) + step;
  controls[Math.max(0, Math.min(controls.length - 1, index))]!.focus();
}

/** A long list that is a single tab stop. The arrow keys move between its controls, which have a `tabIndex` of -1. */
export function Scroller({ label, children }: Props): VNode {
  return (
    <div
      class="scroller"
      tabIndex={0}
      role="group"
      aria-label={label}
      aria-description="Use the up and down arrow keys"
      onKeyDown={moveFocus}
    >
      {children}
    </div>
  );
}
