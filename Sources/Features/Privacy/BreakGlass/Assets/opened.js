// Leads to the records that an emergency has opened, or says what is missing.

import { ask, nodePath, sentence } from "./ask.js";

/** Whose a record is; two houses may give out the same number. */
async function whose(reference) {
  const { name, birthDate } = await (await ask(`/fhir/${reference}`)).json();
  const { text, given = [], family } = name?.[0] ?? {};
  return [text ?? [...given, family].filter(Boolean).join(" "), birthDate && `born ${birthDate}`]
    .filter(Boolean).join(", ");
}

/** Where whoever comes back from their work account finds what the node said. */
const told = document.querySelector("[data-opened]");

/** Goes to the patient who was found, or has somebody choose in `status`; whether it goes. */
export async function show(status, { patients, problem }) {
  const page = (patient) => nodePath(`/patients/${patient.split("/")[1]}`);
  if (patients.length === 1 && !problem) {
    // Nobody comes back to a page that works once.
    if (told) location.replace(page(patients[0]));
    else location.assign(page(patients[0]));
    return true;
  }
  const isOne = patients.length === 1;
  const names = isOne ? ["Open the available records"]
    : await Promise.all(patients.map((one) => whose(one).catch(() => "")));
  status.textContent = isOne ? "Some of the requested records may not have arrived yet."
    : patients.length ? "Several records have this identifier. Which patient do you need?"
      : "No patient with this identifier is available yet. The request was logged; retry shortly.";
  if (problem) status.append(` ${sentence(problem)}`);
  patients.forEach((patient, number) => {
    const link = document.createElement("a");
    link.href = page(patient);
    link.textContent = names[number] || "No name";
    status.append(number ? " · " : " ", link);
  });
  return false;
}

if (told) await show(told, JSON.parse(told.dataset.opened));
