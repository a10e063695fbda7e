/** @import { Label } from "../core/page.ts" */
/** @import { PageStorage } from "../core/volumes.ts" */
import { byId, each, find, setLabel, setText } from "./dom.mjs";

/** @param {PageStorage} storage */
export function drawVolumes({ rows, problems, labels }) {
  // Advice alone does not take up room in a cluster without volumes.
  byId("volumes-section").hidden = rows.length === 0 && labels.length === 0;
  byId("volumes-box").hidden = rows.length === 0;
  each(
    byId("volume-problems"),
    problems,
    (_, i) => String(i),
    () => document.createElement("li"),
    setLabel,
  );
  each(
    byId("volumes"),
    rows,
    (_, i) => String(i),
    () => document.createElement("tr"),
    (row, cells) => each(row, cells, (_, i) => String(i), createCell, drawCell),
  );
}

function createCell() {
  const cell = document.createElement("td");
  cell.append(document.createElement("span"));
  return cell;
}

/**
 * @param {HTMLElement} cell
 * @param {string | Label} content
 */
function drawCell(cell, content) {
  const span = find(cell, "span");
  span.classList.toggle("label", typeof content !== "string");
  if (typeof content === "string") setText(span, content);
  else setLabel(span, content);
}
