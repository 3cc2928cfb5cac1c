// Submits forms with the session's CSRF token. What was typed stays on the page until it is saved.

import { nodePath, failure } from "./ask.js";
import { forget, restore } from "./drafts.js";
import { localized, offset, wallClock } from "./localized.js";

const guard = document.querySelector("meta[name=guard]")?.content ?? "";

/** A date and time in the page's zone, with the offset that FHIR requires. The first guess may be across a change of the clocks. */
function withOffset(value) {
  const time = `${value.slice(0, 16)}:00`;
  return time + offset(Date.parse(time + offset(Date.parse(`${time}Z`))));
}

function enhanceFields() {
  for (const marker of document.querySelectorAll("input[name$='.terms']")) import("./typeahead.js").then(({ enhance }) => enhance(marker));
  for (const input of document.querySelectorAll("input[data-moment]")) {
    const ms = input.dataset.moment === "now" ? Date.now() : Date.parse(input.dataset.moment);
    if (!Number.isNaN(ms)) input.value = wallClock(ms);
  }
}

const base64url = (file) => new Promise((resolve, reject) => {
  const reader = new FileReader();
  reader.onload = () => resolve(reader.result.replace(/^.*,/, "").replace(/[+/=]/g, (sign) => ({ "+": "-", "/": "_", "=": "" })[sign]));
  reader.onerror = () => reject(new Error(localized("The file could not be read. Choose it again.")));
  reader.readAsDataURL(file);
});

/** Values that go elsewhere than the form's action, as a draft does, apply to no version. */
async function body(form, action) {
  const pairs = new URLSearchParams();
  for (const input of form.querySelectorAll("[name]")) {
    const { name, type, value } = input;
    if (input.validity?.badInput) throw new Error(localized("{0}: complete this field or clear it.", input.labels[0].firstChild.textContent));
    if (type === "file" && input.files.length) {
      const [file, limit] = [input.files[0], Number(input.dataset.bytesMax)];
      if (file.size > limit) throw new Error(localized("The file is larger than {0} MiB. Choose a smaller one.", limit / 2 ** 20));
      pairs.append(name, await base64url(file));
      pairs.append(`${name}.name`, file.name);
      pairs.append(`${name}.type`, file.type);
    } else if (input.checked || !["radio", "checkbox"].includes(type)) {
      pairs.append(name, type === "datetime-local" && value ? withOffset(value) : value);
    }
  }
  if (action !== form.getAttribute("action")) pairs.delete("form-seen");
  return pairs;
}

/** Shows what has changed inside the form, which from then on applies to the new version. */
function showConflict(page, form) {
  const notice = page.getElementById("changed");
  form.elements["form-seen"].value = page.querySelector("[name=form-seen]").value;
  form.querySelector(":scope > .alert")?.remove();
  form.prepend(notice);
  notice.focus();
}

/** Shows the page that came back. Chosen files stay chosen. */
function replacePage(text, form) {
  const page = new DOMParser().parseFromString(text, "text/html");
  const side = form.closest(".side")?.id;
  if (page.body.dataset.page === "conflict" && (side || form.matches(".form"))) return showConflict(page, form);
  const [main, next] = [document, page].map((one) => one.getElementById(side ?? "main"));
  if (!next) throw new Error(page.getElementById("main").textContent);
  for (const name of ["lang", "dir"]) main[name] = page.documentElement[name];
  const files = [...main.querySelectorAll("input[type=file]")];
  main.replaceChildren(...next.childNodes);
  for (const { id, files: chosen } of files) {
    const input = document.getElementById(id);
    if (input) input.files = chosen;
  }
  // A browser does not run scripts that DOMParser has read.
  for (const { src } of main.querySelectorAll("script[src]")) import(src);
  enhanceFields();
  main.dispatchEvent(new Event("replaced"));
  if (!side) scrollTo(0, 0);
  const alert = main.querySelector(".alert[tabindex]");
  (alert ?? main).focus({ preventScroll: !alert });
}

function go(place) {
  const next = new URL(nodePath(place), location.href);
  const isSamePage = next.pathname + next.search === location.pathname + location.search;
  location.assign(next);
  if (isSamePage && next.hash) location.reload();
}

/** Posts a form's values. */
export const send = async (form, action = form.getAttribute("action")) =>
  fetch(action, { method: "POST", headers: { "x-cairn-guard": guard }, body: await body(form, action) }).catch(() => {
    throw new Error(localized("The node is not responding. Check the connection, then try again."));
  });

async function submit(form) {
  // Other forms are read at once: a script may change them right after it has submitted them.
  if (form.beforeSending) await form.beforeSending();
  const answer = await send(form);
  // A page about a patient may be the first of two steps.
  if (answer.status === 204 || (answer.ok && !document.querySelector(".banner"))) forget(form);
  if (answer.status === 204) return go(answer.headers.get("location"));
  if (answer.headers.get("content-type")?.startsWith("text/html")) return replacePage(await answer.text(), form);
  if (answer.status === 401) throw new Error(localized("Your session has ended. Reload this page and log in: this tab keeps what you typed."));
  throw await failure(answer);
}

document.addEventListener("submit", async (event) => {
  const form = event.target;
  if (!form.matches("[data-form]")) return;
  event.preventDefault();
  if (form.ariaBusy) return;
  form.ariaBusy = "true";
  try {
    await submit(form);
  } catch (error) {
    const alert = Object.assign(document.createElement("p"), { className: "alert", role: "alert", tabIndex: -1, textContent: error.message });
    form.querySelector(":scope > .alert")?.remove();
    form.prepend(alert);
    alert.focus();
  } finally {
    form.ariaBusy = null;
  }
});

enhanceFields();
export const restored = Promise.all([...document.querySelectorAll(".form[data-form]")].map(restore));
