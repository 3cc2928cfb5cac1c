// Makes a travel pass, and confirms whose it is, under the patient's own key. The signed path has the digest of the terms.

import { attempt, byOwnKey, post } from "./stamp.js";
import { hex, sha256, utf8 } from "./wire.js";

const form = document.querySelector("#new form");

async function issue() {
  const nonce = hex(crypto.getRandomValues(new Uint8Array(16)));
  const [provider, days] = [form.elements.provider.value, Number(form.elements.days.value) || 0];
  const sensitivity = form.elements.sensitive.checked ? document.getElementById("state").dataset.classes.split(" ") : [];
  const patient = form.elements.patient.value;
  const digest = await sha256(utf8([nonce, provider, days, patient, ...sensitivity].join("\n")));
  const path = `/api/v1/travel-passes/${hex(digest).slice(0, 32)}`;
  await post(path, "application/json", JSON.stringify({ nonce, provider, days, patient, sensitivity }), await byOwnKey("POST", path));
  location.reload();
  return "";
}

async function identify(pass) {
  const path = `/api/v1/travel-passes/${pass}/identity`;
  await post(path, "application/json", "", await byOwnKey("POST", path));
  location.reload();
  return "";
}

/** Shows the progress below the button's row. */
function run(button, work) {
  button.parentElement.after(document.getElementById("state"));
  attempt(button, work);
}

form?.addEventListener("submit", (event) => {
  event.preventDefault();
  event.stopPropagation();
  run(form.querySelector("button"), issue);
});

for (const button of document.querySelectorAll("[data-identify]")) {
  button.addEventListener("click", () => run(button, () => identify(button.dataset.identify)));
}
