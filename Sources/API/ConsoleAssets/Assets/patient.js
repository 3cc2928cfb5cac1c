// One patient: the timeline, the list of all records, and the panel beside them.

import "./shell.js";
import { ask } from "./ask.js";
import { isolated, localized, localizedPlural, translatedTerm } from "./localized.js";
import { typing } from "./shell.js";
import { Timeline, date, unit } from "./timeline.js";
import { showTab } from "./tabs.js";
import { Panel } from "./panel.js";

const patient = document.querySelector("[data-patient]").dataset.patient;
const list = document.getElementById("list");
const more = document.getElementById("more");
const kind = document.getElementById("kind");
const state = document.getElementById("lanes-state");
const menu = document.querySelector(".menu");
const page = 60;

/** The types that a record's panel links to, even if it names one that is not loaded. */
const linked = /^(Condition|DiagnosticReport|DocumentReference|Encounter|ImagingStudy|MedicationRequest|Observation|Procedure|ServiceRequest)\/[A-Za-z0-9.-]+$/;
/** One below the lanes, and one at the end of the list. */
const older = [state, more].map((place) => {
  const button = Object.assign(document.createElement("button"), {
    type: "button", className: "plain older", hidden: true, textContent: localized("Open older records"), onclick: () => needOlder(nextPart),
  });
  place.after(button);
  return button;
});

let loading;
let loadingOlder = Promise.resolve();
/** How many of the newest records were last asked for. */
let newest = 200;
/** Once a span was loaded, its start. Only Observations before it are then missing. */
let since = Infinity;
let data;
let timeline;
let shown = [];
const panel = new Panel(document.getElementById("panel"), patient, marked);

const words = (name) => translatedTerm(name.replace(/(?<=.)([A-Z])/g, (letter) => ` ${letter.toLowerCase()}`));
/** States that go without saying. */
const plain = new Set(["current", "final", "finished", "completed", "active"]);
const title = (item) => {
  const label = translatedTerm(data.series[item[0]].label);
  return label.charAt(0).toUpperCase() + label.slice(1);
};
const source = (item) => data.sources[item[10] ?? 0] ?? "";
const reference = (item) => `${data.types[item[1]]}/${item[2]}`;

/** What was found, and what its laboratory calls it: a colour says that to some alone. */
function value(item) {
  const found = item[6] === null ? plain.has(item[8]) ? "" : translatedTerm(item[8])
    : `${item[8]}${item[6]}${item[7] === null ? "" : `/${item[7]}`} ${unit(data.series[item[0]].unit)}`.trim();
  const gap = data.incomplete?.includes(reference(item)) && localized("incomplete");
  return [found && isolated(found), ["", localized("abnormal"), localized("critical")][item[9]], gap].filter(Boolean).join(", ");
}

const describe = (item) =>
  [title(item), value(item), date(item), source(item)].filter(Boolean).join(" · ");

/** Verified versions keep their mark for as long as the browser's tab lives. */
function marked(ref, version, state) {
  sessionStorage.setItem(`mark ${ref} ${version}`, state);
  for (const link of list.querySelectorAll("a")) {
    if (link.dataset.record === ref) paint(link.querySelector(".mark"), state);
  }
}

function paint(mark, state) {
  mark.className = `mark ${state}`;
  mark.setAttribute("aria-label",
    { hollow: localized("stored here, not on the ledger yet"), half: localized("on the ledger"), full: localized("verified here"), bad: localized("verification failed") }[state]);
}

function row(item) {
  const link = document.createElement("a");
  const ref = reference(item);
  link.href = `#${ref}`;
  link.dataset.record = ref;
  const cell = (name, text) => {
    const span = document.createElement("span");
    span.className = name;
    span.textContent = text;
    link.append(span);
    return span;
  };
  cell("date", date(item));
  cell("title", title(item));
  const said = cell("value", value(item));
  if (item[9]) said.classList.add("bad");
  const type = cell("kind", words(data.types[item[1]]));
  if (source(item)) type.append(Object.assign(document.createElement("span"), { className: "source", textContent: source(item) }));
  const mark = cell("mark", "");
  mark.setAttribute("role", "img");
  paint(mark, data.pending?.includes(ref) ? "hollow" : sessionStorage.getItem(`mark ${ref} ${item[3]}`) ?? "half");
  const entry = document.createElement("li");
  entry.append(link);
  return entry;
}

function fill() {
  const type = kind.value;
  shown = data.items.filter((item) => !type || data.types[item[1]] === type)
    .sort((a, b) => b[4] - a[4] || (data.series[a[0]].label < data.series[b[0]].label ? -1 : 1));
  list.replaceChildren();
  grow();
}

function grow() {
  const start = list.children.length;
  list.append(...shown.slice(start, start + page).map(row));
  more.hidden = list.children.length >= shown.length;
  more.textContent = localized("Older: {0} more", shown.length - list.children.length);
  older[1].hidden = !data.hasOlder || !more.hidden;
}

async function open(ref, from) {
  if (location.hash !== `#${ref}`) history.pushState(null, "", `#${ref}`);
  // The panel names the records that this one refers to.
  if (!data) await needRecords();
  panel.open(ref, from);
  for (const link of list.querySelectorAll("a")) {
    link.classList.toggle("here", link.dataset.record === ref);
  }
}

function close() {
  if (location.hash) history.pushState(null, "", location.pathname);
  panel.close();
}
panel.closed = close;
panel.titled = (ref) => {
  const item = /^[A-Z][A-Za-z]+\/[^/]+$/.test(ref) && data?.items.find((one) => reference(one) === ref);
  if (item) return [title(item), date(item)].join(", ");
  return data?.hasOlder && linked.test(ref) ? words(ref.split("/")[0]) : null;
};

function follow() {
  const ref = decodeURIComponent(location.hash.slice(1));
  if (/^[A-Za-z]+\/[A-Za-z0-9.-]{1,64}$/.test(ref)) open(ref);
  else panel.close();
}

/** When a button's span begins. */
const spanStart = (button) => Date.now() - (Number(button.dataset.span) || Infinity) * 86_400_000;

function pressed() {
  const length = Math.round((timeline.span[1] - timeline.span[0]) / 86_400_000);
  for (const button of document.querySelectorAll("[data-span]")) {
    const days = Number(button.dataset.span) || Math.round((timeline.whole[1] - timeline.whole[0]) / 86_400_000);
    const isLoaded = !data.hasOlder || since <= spanStart(button);
    button.setAttribute("aria-pressed", String(isLoaded && Math.abs(length - days * 1.02) < days * 0.03));
  }
}

document.addEventListener("click", async (event) => {
  if (menu && !menu.contains(event.target)) menu.open = false;
  const link = event.target.closest("a[data-record]");
  if (link && !event.ctrlKey && !event.metaKey) {
    event.preventDefault();
    open(link.dataset.record, link);
  }
  const button = event.target.closest("button");
  if (!button || !timeline) return;
  if (button.dataset.span) {
    await needSince(spanStart(button));
    timeline.days(Number(button.dataset.span) || 0);
  }
  if (button.dataset.zoom) timeline.zoom(button.dataset.zoom === "in" ? 0.5 : 2);
});

document.addEventListener("keydown", (event) => {
  if (typing(event)) return;
  if (event.key === "Escape" && !panel.root.hidden) close();
  if (event.key === "Escape" && menu?.open) {
    menu.open = false;
    menu.firstChild.focus();
  }
  if (event.key === "v") panel.verify();
  if (event.key === "j" || event.key === "k") {
    showTab("tab-timeline");
    const links = [...list.querySelectorAll("a")];
    const here = links.findIndex((link) => link.classList.contains("here"));
    const at = Math.max(0, here + (event.key === "j" ? 1 : -1));
    if (at >= links.length - 1 && !more.hidden) grow();
    const next = list.querySelectorAll("a")[at];
    if (!next) return;
    next.scrollIntoView({ block: "nearest" });
    if (panel.root.hidden) {
      links[here]?.classList.remove("here");
      next.classList.add("here");
      next.focus({ preventScroll: true });
    } else open(next.dataset.record, next);
  }
  const moves = {
    "+": () => timeline.zoom(0.5), "=": () => timeline.zoom(0.5), "-": () => timeline.zoom(2),
    ArrowLeft: () => timeline.pan(-0.25), ArrowRight: () => timeline.pan(0.25), 0: () => timeline.days(0),
  };
  if (timeline && moves[event.key]) moves[event.key]();
});

addEventListener("popstate", follow);
kind.addEventListener("change", () => { fill(); needSince(["", "Observation"].includes(kind.value) ? -Infinity : Date.now()); });
more.addEventListener("click", grow);

/** Draws the records. A second call keeps the reader's filter, zoom and place in the list. */
function show() {
  // A day without a time is the same everywhere: it begins here.
  for (const item of data.items) {
    if (typeof item[4] !== "string") continue;
    item.day = item[4];
    item[4] = Date.parse(`${item.day}T00:00`);
  }
  const count = data.items.length;
  older[0].hidden = !data.hasOlder;
  state.className = "quiet";
  state.textContent = data.hasOlder ? localized("These are only the newest {0} records.", count) : count
    ? `${localizedPlural("{0} record", "{0} records", count)}. ${localized("Drag to move, + and − to zoom. Bands show reference ranges, or typical adult ranges if a record has none.")}`
    : localized("Nothing is recorded yet. New records for this patient will appear here.");
  const counts = new Map();
  for (const item of data.items) counts.set(data.types[item[1]], (counts.get(data.types[item[1]]) ?? 0) + 1);
  const chosen = kind.value;
  kind.length = 1;
  for (const [type, many] of [...counts].sort((a, b) => b[1] - a[1])) {
    kind.append(new Option(`${words(type)} (${many})`, type, false, type === chosen));
  }
  // A new element, without the first drawing's listeners.
  const lanes = document.getElementById("lanes").cloneNode();
  document.getElementById("lanes").replaceWith(lanes);
  lanes.ariaBusy = null;
  if (!count) return;
  const span = String(timeline?.span) !== String(timeline?.whole) && timeline.span;
  timeline = new Timeline(lanes, data, { open: (item) => open(reference(item)), describe });
  timeline.moved = pressed;
  if (span) timeline.show(...span);
  pressed();
  const [here, focused] = [".here", ":focus"].map((which) => list.querySelector(which)?.dataset.record);
  const { length } = list.children;
  fill();
  while (list.children.length < length && !more.hidden) grow();
  for (const link of list.querySelectorAll("a")) {
    link.classList.toggle("here", link.dataset.record === here);
    if (link.dataset.record === focused) link.focus({ preventScroll: true });
  }
}

/** `from` is the start of the span that `query` asks for, if it asks for one. */
async function load(query, from = Infinity) {
  try {
    data = await (await ask(`/patients/${patient}/timeline${query}`)).json();
    since = from;
    show();
    if (!data.hasOlder) performance.mark("complete");
  } catch (error) {
    state.textContent = `${data ? localized("Older records cannot be shown.") : localized("The records cannot be shown.")} ${error.message}`;
    state.className = "bad";
  }
}

/** Reading records fills the access log, so it waits until somebody looks. */
function needRecords() {
  return (loading ??= load(`?part=newest&count=${newest}`));
}

/** Reading a whole chart is slow, so it waits until somebody asks. One load runs at a time. */
function needOlder(loadPart, isNeeded = () => true) {
  return (loadingOlder = loadingOlder.then(() => {
    if (!data?.hasOlder || !isNeeded()) return;
    state.textContent = localized("The newest {0} records. Opening older ones…", data.items.length);
    return loadPart();
  }));
}

/** Loads all records but the Observations before a time. Those that are drawn already stay. */
function needSince(time) {
  return needOlder(() => {
    if (time === -Infinity) return load("");
    const oldest = data.items.filter((item) => data.types[item[1]] === "Observation")
      .reduce((least, item) => Math.min(least, item[4]), time);
    // A date without a time may begin earlier for the node than it does here.
    const from = oldest - 86_400_000;
    return load(`?since=${from}`, from);
  }, () => time < since);
}

/** Loads twice as many records. It loads all once that many are as slow, and after a span. */
function nextPart() {
  newest *= 2;
  return load(newest < 10_000 && since === Infinity ? `?part=newest&count=${newest}` : "");
}

const view = document.getElementById("view-timeline");
new MutationObserver(() => view.hidden || needRecords()).observe(view, { attributes: true });
if (!view.hidden) needRecords();
if (location.hash) follow();
performance.mark("interactive");
