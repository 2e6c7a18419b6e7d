// Draws the static parts of the slot map on a canvas.
import type { Range } from "../../polling/model.ts";
import type { Dashboard } from "../hooks/dashboard.ts";
import { themeValue } from "../hooks/theme.ts";
import { isServing } from "../model/conditions.ts";
import { type Heat, intensity, ownerLabel } from "../model/heat.ts";
import { cellOf, COLUMNS, outlineOf, ROWS } from "../model/map-geometry.ts";
import { colourProperty, slotOwners } from "../model/shards.ts";
import { rangesWhere, slotCount } from "../model/slots.ts";

const LABEL_HEIGHT = 16;
const HATCH_SPACING = 8;
/** More bold outlines than this would obscure the slots between them. */
const MAX_BOLD_OUTLINES = 16;

export function paintMap(
  canvas: HTMLCanvasElement,
  { snapshot, owners, shardNumbers, mapMode }: Dashboard,
  heat: Heat | undefined,
): void {
  const painter = new Painter(canvas);
  const masters = slotOwners(snapshot.nodes);
  if (mapMode === "owner")
    for (const { id, slots } of masters) painter.fill(slots, colourProperty(shardNumbers, id));
  if (heat !== undefined) painter.shade(heat);
  painter.hatch(rangesWhere((slot) => !isServing(owners[slot])));
  const ranges = masters.flatMap(({ slots }) => slots);
  // The outlines of short ranges would hide their shading.
  const longRanges = ranges.filter((range) => slotCount([range]) >= ROWS);
  if (mapMode === "owner") painter.outline(ranges, "--surface");
  else painter.outline(longRanges, "--text");
  for (const master of masters) {
    // The share covers all of a master's ranges, so only the longest range shows it.
    const byLength = master.slots.toSorted((a, b) => slotCount([b]) - slotCount([a]));
    byLength.forEach((range, i) => painter.label(range, i === 0 ? ownerLabel(master, heat) : master.name));
  }
  if (heat?.peakSlot !== undefined) painter.circle(heat.peakSlot);
}

/** Colours are the names of theme properties. */
class Painter {
  readonly #context: CanvasRenderingContext2D;
  readonly #width: number;
  readonly #height: number;

  /** Clears the canvas and sets its resolution to that of the screen. */
  constructor(canvas: HTMLCanvasElement) {
    this.#width = canvas.clientWidth;
    this.#height = canvas.clientHeight;
    canvas.width = this.#width * devicePixelRatio;
    canvas.height = this.#height * devicePixelRatio;
    this.#context = canvas.getContext("2d")!;
    this.#context.scale(devicePixelRatio, devicePixelRatio);
    this.#context.font = `600 12px ${themeValue("--font")}`;
  }

  fill(ranges: readonly Range[], colour: string): void {
    this.#context.fillStyle = themeValue(colour);
    this.#context.fill(this.#path(ranges));
  }

  outline(ranges: readonly Range[], colour: string): void {
    this.#context.strokeStyle = themeValue(colour);
    this.#context.lineWidth = ranges.length > MAX_BOLD_OUTLINES ? 0.6 : 1.5;
    this.#context.stroke(this.#path(ranges));
  }

  /** Slots without a value stay transparent. */
  shade({ values, max }: Heat): void {
    this.fill(
      rangesWhere((slot) => values[slot] !== null),
      "--heat-low",
    );
    // Drawing one pixel per slot and scaling the result leaves no seams between the cells.
    const cells = new OffscreenCanvas(COLUMNS, ROWS).getContext("2d")!;
    cells.fillStyle = themeValue("--heat-high");
    values.forEach((value, slot) => {
      if (!value) return;
      cells.globalAlpha = intensity(value, max);
      cells.fillRect(...cellOf(slot), 1, 1);
    });
    this.#context.imageSmoothingEnabled = false;
    this.#context.drawImage(cells.canvas, 0, 0, this.#width, this.#height);
  }

  hatch(ranges: readonly Range[]): void {
    const context = this.#context;
    this.fill(ranges, "--bad-surface");
    context.save();
    context.clip(this.#path(ranges));
    context.strokeStyle = themeValue("--bad");
    context.beginPath();
    for (let x = 0; x < this.#width + this.#height; x += HATCH_SPACING) {
      context.moveTo(x, 0);
      context.lineTo(x - this.#height, this.#height);
    }
    context.stroke();
    context.restore();
  }

  /** Turns the label if the range is narrow, and omits it if it still does not fit. */
  label(range: Range, text: string): void {
    const context = this.#context;
    const slotWidth = this.#width / COLUMNS / ROWS;
    const space = slotCount([range]) * slotWidth;
    if (space < LABEL_HEIGHT - 3) return;
    const width = context.measureText(text).width + 10;
    const height = Math.min(LABEL_HEIGHT, space - 2);
    context.save();
    context.translate(range.start * slotWidth + space / 2, this.#height / 2);
    if (width + 4 > space) context.rotate(-Math.PI / 2);
    context.fillStyle = themeValue("--label");
    context.beginPath();
    context.roundRect(-width / 2, -height / 2, width, height, 4);
    context.fill();
    context.fillStyle = themeValue("--text");
    context.textAlign = "center";
    context.fillText(text, 0, 4);
    context.restore();
  }

  circle(slot: number): void {
    const context = this.#context;
    const [column, row] = cellOf(slot);
    context.strokeStyle = themeValue("--text");
    context.lineWidth = 2;
    context.beginPath();
    context.arc(
      ((column + 0.5) * this.#width) / COLUMNS,
      ((row + 0.5) * this.#height) / ROWS,
      7,
      0,
      2 * Math.PI,
    );
    context.stroke();
  }

  #path(ranges: readonly Range[]): Path2D {
    const path = new Path2D();
    path.addPath(
      new Path2D(outlineOf(ranges)),
      new DOMMatrix().scale(this.#width / COLUMNS, this.#height / ROWS),
    );
    return path;
  }
}
