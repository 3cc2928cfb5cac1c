// Keeps unsaved typing in the tab, encrypted under a key that only this person's pages carry.

import { localized } from "./localized.js";

const lifetimeMs = 12 * 3_600_000;
const secret = document.querySelector("meta[name=draft-key]")?.content.match(/../g).map((pair) => parseInt(pair, 16));
const key = secret && crypto.subtle?.importKey("raw", new Uint8Array(secret.slice(0, 16)), "AES-GCM", false, ["encrypt", "decrypt"]);
const owner = secret?.slice(16, 24).join("");
const place = (form) => `draft ${owner} ${form.getAttribute("action").replace(/\?seen=.*/, "")}`;
const isBox = (input) => ["radio", "checkbox"].includes(input.type);
const nameOf = (input) => (isBox(input) ? `${input.name}=${input.value}` : input.name);
const edits = new Map();
let writing = Promise.resolve();

/** Confirmations and a round's doses are entered anew, and so is a scanned code, which may be another patient's by then. */
const isKept = (input) => key && input.form?.matches(".form[data-form]") && !["hidden", "file"].includes(input.type)
  && !/(confirmed|checked|distinct|override|token|pack)$/.test(input.name) && !input.closest(".review")
  && (!input.form.matches("[action$='/round']") || input.name.endsWith(".reason"));

function keep({ target }) {
  if (!isKept(target)) return;
  const where = place(target.form);
  const values = edits.get(where) ?? {};
  edits.set(where, values);
  for (const input of target.form.elements) {
    if (input.name === target.name) values[nameOf(input)] = isBox(input) ? input.checked : input.value;
  }
  writing = writing.then(async () => {
    const iv = crypto.getRandomValues(new Uint8Array(12));
    const sealed = await crypto.subtle.encrypt({ name: "AES-GCM", iv }, await key, new TextEncoder().encode(JSON.stringify(values)));
    if (edits.has(where)) sessionStorage.setItem(where, JSON.stringify([Date.now(), [...iv], [...new Uint8Array(sealed)]]));
  });
}

export function forget(form) {
  edits.delete(place(form));
  sessionStorage.removeItem(place(form));
}

/** Gives the form if anything was restored. */
export async function restore(form) {
  const [atMs, iv, sealed] = JSON.parse(sessionStorage.getItem(place(form))) ?? [0];
  if (Date.now() - atMs > lifetimeMs) return;
  const plain = await crypto.subtle.decrypt({ name: "AES-GCM", iv: new Uint8Array(iv) }, await key, new Uint8Array(sealed));
  const values = JSON.parse(new TextDecoder().decode(plain));
  edits.set(place(form), values);
  const inputs = [...form.elements].filter((input) => isKept(input) && nameOf(input) in values);
  for (const input of inputs) {
    input[isBox(input) ? "checked" : "value"] = values[nameOf(input)];
    const code = form.elements[`${input.name}.code`];
    if (code) code.value = "";
    input.dispatchEvent(new Event("input", { bubbles: true }));
  }
  if (!inputs.length) return;
  if (form.closest(".side")) return form;
  const discard = Object.assign(document.createElement("button"), { type: "button", className: "plain", textContent: localized("Discard") });
  discard.onclick = () => { forget(form); location.reload(); };
  const notice = Object.assign(document.createElement("p"), { className: "site-notice", role: "status" });
  notice.append(`${new Date(atMs).toTimeString().slice(0, 5)} · `, localized("This is what you typed earlier. It is not saved yet."), " ", discard);
  form.prepend(notice);
  return form;
}

document.addEventListener("input", keep);
document.addEventListener("change", keep);
document.addEventListener("click", ({ target }) => {
  if (target.matches(".form[data-form] > .buttons > a")) forget(target.closest("form"));
});
