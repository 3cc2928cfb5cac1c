// The consultation's rows, its way back from the review, and its draft on the node.

import { forget } from "./drafts.js";
import { restored, send } from "./forms.js";
import { localized } from "./localized.js";

const pauseMs = 3_000;
const panel = document.getElementById("consultation");
const form = () => panel.querySelector("form");
const make = (tag, properties) => Object.assign(document.createElement(tag), properties);
const status = make("span", { id: "draft-state", role: "status", className: "quiet" });
const isUsed = (row) => [...row.querySelectorAll("input:not([type=hidden]), select")]
  .some((input) => (input.type === "checkbox" ? input.checked : input.value));
const conflict = `conflict ${location.pathname}`;
let [timer, saving] = [0, Promise.resolve()];

function showRows() {
  for (const row of panel.querySelectorAll("[data-row]")) {
    row.classList.toggle("used", isUsed(row));
    if (isUsed(row) || row.previousElementSibling.dataset.row !== row.dataset.row) row.hidden = false;
  }
  for (const button of panel.querySelectorAll("[data-add]")) button.disabled = !panel.querySelector(`[data-row=${button.dataset.add}][hidden]`);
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
    status.textContent = answer?.ok ? localized("Draft saved") : localized("Not saved. Keep this tab open, and reload it.");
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
    status.textContent = "";
    timer ||= setTimeout(save, pauseMs);
  });
}
panel.addEventListener("click", ({ target }) => {
  const row = panel.querySelector(`[data-row=${target.dataset.add}][hidden]`);
  if (!row) return;
  row.hidden = false;
  row.querySelector("input").focus();
  showRows();
});
panel.addEventListener("keydown", (event) => {
  if (event.key === "Enter" && (event.ctrlKey || event.metaKey) && !event.repeat) form().querySelector("button.first").click();
});
panel.addEventListener("replaced", prepare);
document.addEventListener("visibilitychange", () => timer && save());
prepare();
restored.then((forms) => {
  const { note } = form().elements;
  // Another tab's note stays above this one's.
  if (sessionStorage.getItem(conflict) && !note.value.includes(note.defaultValue)) note.value = `${note.defaultValue}\n\n${note.value}`;
  sessionStorage.removeItem(conflict);
  if (forms.includes(form())) note.dispatchEvent(new Event("input", { bubbles: true }));
});
if (getComputedStyle(panel).position === "fixed" && !location.hash) form().elements.note.focus();
