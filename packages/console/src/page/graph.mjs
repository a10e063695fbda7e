/** @import { Series } from "../core/history.ts" */

const numbers = new Intl.NumberFormat("en", { maximumSignificantDigits: 3 });

/**
 * Formats a figure with three digits. Smaller ones than a thousandth would only be noise.
 * @param {number} value
 */
export const formatNumber = (value) => (value > 0 && value < 0.001 ? "<0.001" : numbers.format(value));

/** @param {number} bytes */
export function formatBytes(bytes) {
  const units = ["B", "KiB", "MiB", "GiB", "TiB"];
  const exponent = Math.max(
    0,
    units.findLastIndex((_, i) => bytes >= 1_024 ** i),
  );
  return `${numbers.format(bytes / 1_024 ** exponent)} ${units[exponent]}`;
}

/** @param {Series} values */
export const findHighest = (values) => Math.max(0, ...values.map(Number));

/**
 * Returns the distance of a value from the top of a graph, in percent.
 * @param {number} value
 * @param {number} top the value at the top
 */
export const placeValue = (value, top) => (100 - (95 * value) / (top || 1)).toFixed(1);

/**
 * @param {Element} parent
 * @param {string} selector
 * @param {string} path
 */
export function setPath(parent, selector, path) {
  parent.querySelector(selector)?.setAttribute("d", path);
}

/**
 * Draws each value in the middle of its step. The line has a gap where a value is missing.
 * @param {HTMLElement} parent
 * @param {Series} values
 * @param {number} top the value at the top
 */
export function drawLine(parent, values, top = findHighest(values)) {
  const x = (/** @type {number} */ i) => ((100 * i) / values.length).toFixed(2);
  let [line, area] = ["", ""];
  for (const [i, value] of values.entries()) {
    if (value === null) continue;
    const y = placeValue(value, top);
    const [isFirst, isLast] = [values[i - 1], values[i + 1]].map((other) => typeof other !== "number");
    const rest = `L${x(i + 0.5)},${y}${isLast ? `H${x(i + 1)}` : ""}`;
    line += `${isFirst ? `M${x(i)},${y}` : ""}${rest}`;
    area += `${isFirst ? `M${x(i)},100V${y}` : ""}${rest}${isLast ? "V100Z" : ""}`;
  }
  setPath(parent, ".line", line);
  setPath(parent, ".area", area);
}
