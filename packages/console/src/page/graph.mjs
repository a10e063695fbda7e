/** @import { PageService } from "../core/services.ts" */
import { each, find, fromTemplate, setText } from "./dom.mjs";

const GRAPHS = /** @type {const} */ ([
  { field: "requests", title: "Requests", unit: "/s" },
  { field: "errors", title: "Errors", unit: "/s" },
  { field: "latencyMs", title: "Latency", unit: " ms" },
]);
const numbers = new Intl.NumberFormat("en", { maximumSignificantDigits: 3 });

/**
 * Draws requests, errors and latency, each with its last and its highest value.
 * @param {HTMLElement} parent
 * @param {PageService["traffic"]} traffic
 */
export function drawGraphs(parent, traffic) {
  parent.hidden = traffic === undefined;
  if (traffic === undefined) return;
  const minutes = Math.round((traffic.requests.length * traffic.stepMs) / 60_000);
  each(
    parent,
    GRAPHS.filter(({ field }) => traffic[field].some((value) => value !== null)),
    ({ field }) => field,
    () => fromTemplate("graph-template"),
    (figure, { field, title, unit }) => {
      const highest = drawLine(figure, traffic[field], unit);
      figure.classList.toggle("alarming", field === "errors" && highest > 0);
      setText(find(figure, ".title"), title);
      setText(find(figure, ".scale"), `peak ${numbers.format(highest)}${unit} in ${minutes} min`);
    },
  );
}

/**
 * Draws values from 0 to the highest one, which it returns. The line has a gap where a value is missing.
 * @param {HTMLElement} parent
 * @param {readonly (number | null)[]} values
 * @param {string} unit
 */
export function drawLine(parent, values, unit) {
  const highest = Math.max(0, ...values.map(Number));
  let [line, area] = ["", ""];
  for (const [i, value] of values.entries()) {
    if (value === null) continue;
    const x = ((100 * i) / (values.length - 1)).toFixed(1);
    const point = `${x},${(100 - (95 * value) / (highest || 1)).toFixed(1)}`;
    const [isFirst, isLast] = [values[i - 1], values[i + 1]].map((other) => typeof other !== "number");
    line += `${isFirst ? `M${point}` : ""}L${point}`;
    area += `${isFirst ? `M${x},100` : ""}L${point}${isLast ? "V100Z" : ""}`;
  }
  parent.querySelector(".line")?.setAttribute("d", line);
  parent.querySelector(".area")?.setAttribute("d", area);
  const last = values.at(-1);
  setText(find(parent, ".value"), typeof last === "number" ? numbers.format(last) + unit : "");
  return highest;
}
