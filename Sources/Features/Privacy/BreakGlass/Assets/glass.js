// Opens a patient's records in an emergency, and goes there.

import { localized } from "./localized.js";
import { ask } from "./ask.js";
import { show } from "./opened.js";
import { byOwnKey, fail } from "./stamp.js";

const place = "/api/v1/emergencies";
const form = document.querySelector("#emergency form");
const status = form.querySelector("[role=status]");

/** Whether the buttons wait. */
const pause = (isOn) => form.querySelectorAll("button").forEach((one) => { one.disabled = isOn; });

/** Says who is wanted, and gives what the node answers. */
async function send(path, headers = {}) {
  const fields = [...new FormData(form)].filter(([, value]) => value !== "");
  headers["x-cairn-guard"] = document.querySelector("meta[name=guard]")?.content ?? "";
  const answer = await ask(path, { method: "POST", headers, body: new URLSearchParams(fields) });
  return answer.json();
}

/** Opens the records, or leads to who asks for the person; whether this page is left. */
async function openRecords(isByAccount) {
  const { identifier, name, birthdate } = Object.fromEntries(new FormData(form));
  // The node would say so only after the device has been asked.
  if (!name.trim() && !birthdate && !identifier.trim().startsWith("Patient/")) {
    throw new Error(localized("With a number, give the name, the date of birth or both."));
  }
  if (isByAccount) {
    status.textContent = localized("Redirecting to your work account…");
    location.assign((await send("/console/account")).location);
    return true;
  }
  status.textContent = localized("Confirm on your device if prompted…");
  const headers = await byOwnKey("POST", place);
  status.textContent = "Opening…";
  return show(status, await send(place, headers));
}

form.addEventListener("submit", async (event) => {
  event.preventDefault();
  pause(true);
  status.className = "";
  try {
    if (await openRecords(event.submitter?.value === "account")) return;
  } catch (error) {
    fail(status, error);
  }
  pause(false);
});
// Whoever turns back on the way can try again.
addEventListener("pageshow", (event) => event.persisted && pause(false));
form.dataset.ready = "";
