// The consultation's rows, its way back from the review, and its draft on the node.

import { forget } from "./drafts.js";
import { restored, send } from "./forms.js";
import { localized } from "./localized.js";

const pauseMs = 3_000;
const panel = document.getElementById("consultation");
const form = () => panel.querySelector("form");
const make = (tag, properties) => Object.assign(document.createElement(tag), properties);
const status = make("span", { id: "draft-state", role: "status", className: "quiet" });
const isUsed = (part) => [...part.querySelectorAll("input:not([type=hidden], [type=radio]), select, textarea")]
  .some((input) => (input.type === "checkbox" ? input.checked : input.value));
const conflict = `conflict ${location.pathname}`;
const keyPlace = `form-key ${form().getAttribute("action")}`;
let [timer, saving] = [0, Promise.resolve()];
let isRestored = false;

function showRows() {
  for (const row of panel.querySelectorAll("[data-row]")) {
    row.classList.toggle("used", isUsed(row));
    if (isUsed(row) || row.previousElementSibling.dataset.row !== row.dataset.row) row.hidden = false;
  }
  for (const button of panel.querySelectorAll("[data-add]")) button.disabled = !panel.querySelector(`[data-row=${button.dataset.add}][hidden]`);
  const showsAll = panel.querySelector(".adding [aria-expanded=true]");
  for (const rare of panel.querySelectorAll(".rare")) rare.hidden = !(showsAll || isUsed(rare) || rare.querySelector(".invalid, :focus"));
  // A panel with a draft would open again.
  const cancel = form().querySelector(":scope > .buttons > a");
  if (cancel) cancel.hidden = isUsed(form());
}

function enter(row) {
  row.hidden = false;
  row.querySelector("input").focus();
  showRows();
}

/** Goes to what the chart's address asks to write. */
function focusAsked() {
  const query = new URLSearchParams(location.search);
  const rows = [...panel.querySelectorAll("[data-row]")];
  const former = query.get("change") ?? query.get("renew");
  const row = rows.find((one) => (former
    ? one.querySelector("[name$='.renew'], [name$='.change']")?.value === former
    : one.dataset.row === query.get("write") && !isUsed(one)));
  if (row) enter(row);
  else if (query.has("write") || (getComputedStyle(panel).position === "fixed" && !location.hash)) form().elements.note.focus();
}

function save() {
  clearTimeout(timer);
  timer = 0;
  saving = saving.then(async () => {
    const answer = await send(form(), form().getAttribute("action").replace("/consultation", "/draft")).catch(() => null);
    if (answer?.status === 409) sessionStorage.setItem(conflict, "yes");
    if (timer) return;
    if (answer?.ok) forget(form());
    status.className = answer?.ok ? "quiet" : "bad";
    status.textContent = answer?.ok ? localized("Draft saved") : answer?.status === 412
      ? localized("Not saved: this draft was already signed. Your typing stays in this tab.")
      : localized("Not saved. Keep this tab open, and reload it.");
  });
}

function prepare() {
  const [own, review] = [form(), panel.querySelector(".review")];
  const buttons = own.querySelector(":scope > .buttons");
  own.beforeSending = () => { if (timer) save(); return saving; };
  if (review) {
    const edit = make("button", { type: "button", className: "plain", textContent: localized("Edit") });
    edit.onclick = () => {
      for (const part of [review, edit, own.querySelector(":scope > .alert")]) part?.remove();
      buttons.firstChild.textContent = localized("Review");
      own.elements.note.focus();
    };
    buttons.append(edit);
    // The second half of a double click on Review must not sign.
    buttons.firstChild.disabled = true;
    setTimeout(() => { buttons.firstChild.disabled = false; }, 700);
  }
  buttons.append(status);
  panel.scrollTop = 0;
  showRows();
}

for (const name of ["input", "change"]) {
  panel.addEventListener(name, ({ target }) => {
    if (target.closest(".review")) return;
    showRows();
    if (isRestored) sessionStorage.setItem(keyPlace, form().elements["form-key"].value);
    status.textContent = "";
    timer ||= setTimeout(save, pauseMs);
  });
}
panel.addEventListener("click", async (event) => {
  const { target } = event;
  const row = panel.querySelector(`[data-row=${target.dataset.add}][hidden]`);
  if (row) {
    enter(row);
  } else if (target.matches(".adding [aria-expanded]")) {
    target.ariaExpanded = String(target.ariaExpanded !== "true");
    showRows();
  } else if (target.matches("[data-clear]")) {
    const own = target.closest("[data-row]");
    for (const input of own.querySelectorAll("input:not([name$='.terms']), select")) {
      Object.assign(input, input.type === "checkbox" ? { checked: false } : { value: "" });
      input.dispatchEvent(new Event("input", { bubbles: true }));
    }
    enter(own);
  } else if (target.matches(".form > .buttons > a")) {
    event.preventDefault();
    await form().beforeSending();
    location.assign(target.href);
  }
});
panel.addEventListener("keydown", (event) => {
  if (event.key === "Enter" && (event.ctrlKey || event.metaKey) && !event.repeat) form().querySelector("button.first").click();
});
panel.addEventListener("replaced", prepare);
document.addEventListener("visibilitychange", () => timer && save());
prepare();
restored.then((forms) => {
  const { note, base, "form-key": key } = form().elements;
  // Restored typing still belongs to its draft, which another tab may have signed.
  if (forms.includes(form()) && !base.value) key.value = sessionStorage.getItem(keyPlace) ?? key.value;
  isRestored = true;
  // Another tab's note stays above this one's.
  if (sessionStorage.getItem(conflict) && !note.value.includes(note.defaultValue)) note.value = `${note.defaultValue}\n\n${note.value}`;
  sessionStorage.removeItem(conflict);
  if (forms.includes(form())) note.dispatchEvent(new Event("input", { bubbles: true }));
});
focusAsked();
