// Draws a result as lines or bars.
import { element, find, patch } from "./dom.js";
import { numberTicks, timeTicks } from "./sql_axes.js";
import { isPlan } from "./sql_grid.js";
import { rolesOf, showRoles } from "./sql_roles.js";
import { plotOf } from "./sql_series.js";

/** @import {Result} from "./sql_grid.js" */
/** @import {Plot} from "./sql_series.js" */
/** @import {View} from "./sql_view.js" */
/** @typedef {{x: (value: number) => number, y: (value: number) => number, band: number}} Frame band is a slot's width */

// In pixels. The height is also in sql.css.
const top = 12;
const bottom = 186;
const characterWidth = 7;
const maxBarWidth = 64;

const figure = find("#chart", HTMLElement);
const legends = find(".legends", HTMLElement, figure);

/** @type {{plot: Plot, view: View} | undefined} */
let current;

/** @type {(tag: string, attributes: Record<string, string | number>, ...children: (Node | string)[]) => Element} */
function shape(tag, attributes, ...children) {
  const created = document.createElementNS("http://www.w3.org/2000/svg", tag);
  for (const [name, value] of Object.entries(attributes)) created.setAttribute(name, `${value}`);
  created.append(...children);
  return created;
}

/** @type {(text: string, length: number) => string} */
const shorten = (text, length) => ([...text].length > length ? `${[...text].slice(0, length - 1).join("")}…` : text);

/** @type {(low: number, high: number, from: number, to: number) => (value: number) => number} */
const linear = (low, high, from, to) => (value) => from + (to - from) * ((value - low) / (high - low) || 0);

/**
 * The y axis always includes 0.
 * @param {number[]} values
 * @param {number} width
 */
function yAxis(values, width) {
  const low = Math.min(0, ...values);
  const high = Math.max(0, ...values);
  const ticks = numberTicks(low, high === low ? 1 : high, 5, values.every(Number.isInteger));
  const y = linear(ticks[0].at, ticks[ticks.length - 1].at, bottom, top);
  const left = 12 + characterWidth * Math.max(...ticks.map(({ label }) => label.length));
  const shapes = ticks.flatMap(({ at, label }) => [
    shape("path", { class: "rule", d: `M${left} ${Math.round(y(at)) + 0.5}H${width}` }),
    shape("text", { x: left - 8, y: y(at) + 4, "text-anchor": "end" }, label),
  ]);
  return { y, left, shapes };
}

/** @type {(plot: Plot, width: number, gap: number) => import("./sql_axes.js").Tick[]} */
function xTicks({ scale, slots }, width, gap) {
  const low = slots[0].x;
  const high = slots[slots.length - 1].x;
  const wanted = Math.max(2, width / 95);
  if (low === high) return [{ at: low, label: shorten(slots[0].label, 32) }];
  if (scale === "time") return timeTicks(low, high, wanted, gap);
  if (scale === "number") return numberTicks(low, high, wanted, gap >= 1);
  if (scale === "period") return slots.map(({ x, label }) => ({ at: x, label }));

  const room = width / slots.length / characterWidth;
  const needed = Math.min(7, Math.max(...slots.map(({ label }) => label.length))) + 1;
  const every = Math.ceil(needed / room);
  return slots.filter(({ x }) => x % every === 0).map(({ x, label }) => ({ at: x, label: shorten(label, Math.floor(every * room) - 1) }));
}

/**
 * @param {Plot} plot
 * @param {number} left
 * @param {number} right
 */
function xAxis(plot, left, right) {
  const places = [...new Set(plot.slots.map((slot) => slot.x))];
  const gap = places.length > 1 ? Math.min(...places.slice(1).map((place, i) => place - places[i])) : 1;
  const low = places[0] - gap / 2;
  const high = places[places.length - 1] + gap / 2;
  const x = linear(low, high, left, right);

  const shapes = [];
  let taken = 0; // where the last label ends
  for (const { at, label } of xTicks(plot, right - left, gap)) {
    const half = (label.length * characterWidth) / 2;
    const fits = at >= low && x(at) - half >= taken && x(at) + half <= right;
    if (!fits) continue;

    shapes.push(shape("text", { x: x(at), y: bottom + 18, "text-anchor": "middle" }, label));
    taken = x(at) + half;
  }
  return { x, band: x(low + gap) - left, shapes };
}

/**
 * A null or a gap interrupts the line. Points get a dot if they are few, or are joined to no other.
 * @type {(points: {x: number, y: number, followsGap?: boolean}[], frame: Frame) => Element[]}
 */
function line(points, { x, y }) {
  const isDrawn = (i = 0) => Number.isFinite(points[i]?.y);
  const isJoined = (i = 0) => isDrawn(i - 1) && isDrawn(i) && !points[i].followsGap;
  const steps = points.map((p, i) => (isDrawn(i) ? `${isJoined(i) ? "L" : "M"}${x(p.x).toFixed(1)} ${y(p.y).toFixed(1)}` : ""));
  const dots = points.filter((_, i) => isDrawn(i) && (points.length <= 20 || !(isJoined(i) || isJoined(i + 1))));
  return [
    shape("path", { class: "line", d: steps.join("") }),
    ...dots.map((p) => shape("circle", { class: "mark", cx: x(p.x), cy: y(p.y), r: 2.5 })),
  ];
}

/**
 * Draws the bars of one of several series that stand side by side.
 * @type {(points: {x: number, y: number}[], frame: Frame, place: number, of: number) => Element[]}
 */
function bars(points, { x, y, band }, place, of) {
  const pitch = Math.min(maxBarWidth, (0.8 * band) / of);
  const width = Math.max(1, pitch - 1);
  const outlines = points
    .filter((p) => Number.isFinite(p.y))
    .map((p) => `M${x(p.x) + (place - of / 2) * pitch} ${y(0)}V${y(p.y)}h${width}V${y(0)}z`);
  return [shape("path", { class: "mark", d: outlines.join("") })];
}

/**
 * Returns strips that show a slot's exact values under the pointer, at most one for every few pixels.
 * @type {(plot: Plot, frame: Frame) => Element[]}
 */
function readings({ slots, series }, { x, band }) {
  const width = Math.max(4, band);
  const spaced = new Map(slots.map((slot) => [Math.floor(x(slot.x) / 4), slot]));
  return [...spaced.values()].map((slot) => {
    const lines = slot.points.flatMap((point, i) => (point ? `${series[i]}: ${point.text}` : []));
    const title = shape("title", {}, [slot.label, ...lines].join("\n"));
    return shape("rect", { class: "reading", x: x(slot.x) - width / 2, y: top, width, height: bottom - top }, title);
  });
}

/** @type {(plot: Plot, view: View, width: number) => Element[]} */
function shapesOf(plot, { chart, hidden }, width) {
  const shown = [...plot.series.keys()].filter((i) => !hidden.includes(plot.series[i]));
  const points = shown.map((i) => plot.slots.flatMap(({ x, points }) => (points[i] ? { x, ...points[i] } : [])));
  const values = points.flat().map(({ y }) => y);

  const vertical = yAxis(values.filter(Number.isFinite), width);
  const horizontal = xAxis(plot, vertical.left, width);
  const frame = { x: horizontal.x, y: vertical.y, band: horizontal.band };
  const marks = chart === "bar" ? bars : line;
  const series = shown.map((i, place) => shape("g", { class: `series${i}` }, ...marks(points[place], frame, place, shown.length)));
  return [vertical.shapes, horizontal.shapes, series, readings(plot, frame)].map((layer) => shape("g", {}, ...layer));
}

/** @type {(plot: Plot, view: View) => HTMLElement[]} */
function legendsOf({ series, title }, { hidden }) {
  const toggles = series.map((name, i) => {
    const toggle = element("button", `link legend series${i}`, shorten(name, 32));
    toggle.ariaPressed = `${!hidden.includes(name)}`;
    toggle.title = name;
    return toggle;
  });
  return [...toggles, element("span", "muted", shorten(title, 60))];
}

function draw() {
  if (!current || !figure.checkVisibility()) return;
  const { plot, view } = current;
  const caption = find("figcaption", HTMLElement, figure);
  const isEmpty = plot.series.length === 0 || plot.slots.length === 0;

  const shapes = isEmpty ? [] : shapesOf(plot, view, caption.clientWidth);
  patch(find("svg", SVGElement, figure), shape("svg", { role: "img", "aria-label": `A ${view.chart} chart of ${plot.title}` }, ...shapes));
  patch(legends, element("div", "legends", ...(isEmpty ? [] : legendsOf(plot, view))));
  caption.textContent = plot.notes.join(" ");
}

/**
 * @param {Result} result
 * @param {View} view
 */
export function showChart(result, view) {
  const roles = view.chart && !isPlan(result) ? rolesOf(result, view.columns) : undefined;
  if (roles) showRoles(result.columns, roles);

  current = roles && { plot: plotOf(result, roles, view.chart), view };
  figure.hidden = !current;
  draw();
}

/**
 * Calls a listener with the name of each series that the user selects.
 * @param {(name: string) => void} listener
 */
export function onLegend(listener) {
  legends.onclick = ({ target }) => {
    if (target instanceof HTMLButtonElement) listener(target.title);
  };
}

new ResizeObserver(draw).observe(figure);
