/** @import { PageMachine, PageUnit } from "../core/page.ts" */
import { dismiss } from "./dismissed.mjs";
import { each, eachText, find, fromTemplate, setLabel, setText } from "./dom.mjs";
import { openLog } from "./log.mjs";
import { act } from "./server.mjs";

const ACTION_TEXTS = { kill: "Cut the power", "cut-off": "Cut the network", restore: "Restore" };

/**
 * Draws a card for each machine, with its units and buttons.
 * @param {Element} list
 * @param {readonly PageMachine[]} machines
 * @param {readonly PageUnit[]} units
 */
export function drawMachines(list, machines, units) {
  const placed = Map.groupBy(units, ({ machine }) => machine);
  each(
    list,
    machines,
    ({ name }) => name,
    () => fromTemplate("machine-template"),
    (card, machine) => drawMachine(card, machine, placed.get(machine.name) ?? []),
  );
}

/**
 * @param {HTMLElement} card
 * @param {PageMachine} machine
 * @param {readonly PageUnit[]} units
 */
function drawMachine(card, machine, units) {
  const { name, status, sinceMs, facts, actions, logs } = machine;
  const since = sinceMs === undefined ? "" : ` since ${new Date(sinceMs).toLocaleTimeString()}`;
  setText(find(card, ".machine-name"), name);
  setLabel(find(card, ".status"), { ...status, text: status.text + since });
  eachText(find(card, ".facts"), facts);
  drawUnits(find(card, ".units"), units);
  find(card, ".empty").hidden = units.length > 0;
  drawButtons(
    find(card, ".actions"),
    actions,
    (action) => ACTION_TEXTS[action],
    name,
    (action) => act("act", { action, machine: name }),
  );
  drawButtons(
    find(card, ".dismiss"),
    sinceMs === undefined ? [] : ["Dismiss"],
    (text) => text,
    name,
    () => dismiss(machine),
  );
  drawButtons(
    find(card, ".logs"),
    logs,
    (log) => `${log} log`,
    name,
    (log, button) => openLog(`${log} log of ${name}`, { machine: name, log }, button),
  );
}

/**
 * @template {string} Name
 * @param {HTMLElement} parent
 * @param {readonly Name[]} names
 * @param {(name: Name) => string} textOf
 * @param {string} machine
 * @param {(name: Name, button: HTMLButtonElement) => void | Promise<void>} press
 */
function drawButtons(parent, names, textOf, machine, press) {
  const hadFocus = parent.contains(document.activeElement);
  parent.hidden = names.length === 0;
  const create = (/** @type {Name} */ name) => {
    const button = document.createElement("button");
    button.type = "button";
    button.textContent = textOf(name);
    button.setAttribute("aria-label", `${textOf(name)}: ${machine}`);
    button.addEventListener("click", () => void press(name, button));
    return button;
  };
  each(
    parent,
    names,
    (name) => name,
    create,
    () => {},
  );
  // A pressed button often gives way to another one, such as "Restore", which then is the next to press.
  if (hadFocus && !parent.contains(document.activeElement)) parent.querySelector("button")?.focus();
}

/**
 * Draws units as buttons that open their logs.
 * @param {Element} list
 * @param {readonly PageUnit[]} units
 */
export function drawUnits(list, units) {
  const create = (/** @type {PageUnit} */ { name, logFrom }) => {
    const item = fromTemplate("unit-template");
    const button = find(item, "button");
    /** @type {Record<string, string>} */
    const query = logFrom === undefined ? { unit: name } : { unit: name, machine: logFrom };
    button.addEventListener("click", () => openLog(`Log of ${name}`, query, button));
    return item;
  };
  each(
    list,
    units,
    ({ key }) => key,
    create,
    (item, { name, status }) => {
      setText(find(item, ".unit-name"), name);
      setLabel(find(item, ".status"), status);
    },
  );
}
