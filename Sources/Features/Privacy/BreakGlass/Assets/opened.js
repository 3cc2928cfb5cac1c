// Leads to the records that an emergency has opened, or asks which patient is meant.

import { ask, nodePath, sentence } from "./ask.js";
import { localized } from "./localized.js";
import { fail } from "./stamp.js";

/** Where whoever comes back from their work account finds what the node said. */
const told = document.querySelector("[data-opened]");

const page = (patient) => nodePath(`/patients/${patient.split("/")[1]}`);

/** The session's token against forged requests. The page after a work account has none. */
async function guard() {
  const read = (from) => from.querySelector("meta[name=guard]")?.content;
  return read(document) ?? read(new DOMParser().parseFromString(await (await ask("/keys")).text(), "text/html"));
}

/** An element with text. */
function element(name, text, properties = {}) {
  return Object.assign(document.createElement(name), { textContent: text }, properties);
}

/** A button that opens one of the matches, or without one looks at what has arrived. */
function button(label, status, id, record) {
  const one = element("button", label, { type: "button", className: "plain" });
  one.addEventListener("click", async () => {
    one.disabled = true;
    try {
      const headers = { "content-type": "application/json", "x-cairn-guard": await guard() };
      const answer = await ask(`/api/v1/emergencies/${id}/patient`, { method: "POST", headers, body: JSON.stringify({ record }) });
      show(status, await answer.json(), record);
    } catch (error) {
      fail(status, error);
    }
  });
  return one;
}

/** Goes to the patient who was found or chosen, or lists the matches in `status`; whether it goes. */
export function show(status, { id, matches, isOnePerson, notAsked, problem }, chosen) {
  const next = matches.find(({ record }) => record === chosen) ?? (isOnePerson && !problem ? matches[0] : null);
  if (next?.patient) {
    // Nobody comes back to a page that works once.
    if (told) location.replace(page(next.patient));
    else location.assign(page(next.patient));
    return true;
  }
  status.textContent = !matches.length ? localized("No matching patient was found. The request was logged.")
    : isOnePerson ? localized("Some of the requested records may not have arrived yet.")
      : localized("Several records match. Which patient do you need?");
  const line = (...parts) => status.append(document.createElement("br"), ...parts);
  for (const { record, member, description, patient } of matches) {
    const label = `${description} · ${member}`;
    line(patient ? element("a", label, { href: page(patient), className: "button" }) : button(label, status, id, record));
  }
  if (notAsked.length) line(localized("Not asked: {0}.", notAsked.join(", ")));
  if (problem) line(sentence(problem), " ", button(localized("Look again"), status, id));
  status.scrollIntoView({ block: "nearest" });
  return false;
}

if (told) show(told, JSON.parse(told.dataset.opened));
