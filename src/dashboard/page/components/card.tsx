import type { ComponentChildren, VNode } from "preact";

interface Props {
  readonly title: string;
  /** Shown beside the title. */
  readonly tools?: ComponentChildren;
  readonly children: ComponentChildren;
}

export function Card({ title, tools, children }: Props): VNode {
  return (
    <section class="card stack" aria-label={title}>
      <header class="row">
        <h2 class="grow">{title}</h2>
        {tools}
      </header>
      {children}
    </section>
  );
}
