// What a patient permits and forbids, in their own words and under their own key.

import { localized } from "./localized.js";
import { attempt, field, post, stamp } from "./stamp.js";
import { concat, unhex } from "./wire.js";

const form = document.getElementById("consent");

/** The form as a FHIR Consent (docs/guides/consent.md). */
function consent() {
  const { type, role, member, until } = Object.fromEntries(new FormData(form));
  const [kind, id, place = member] = role.includes(":") ? role.split(":") : ["role", role];
  const actor = [["member", place], [kind, id]].filter(([, value]) => value)
    .map(([kind, value]) => ({ reference: { identifier: { system: `urn:cairn:${kind}`, value } } }));
  const provision = actor.length ? { type, actor } : { type };
  if (until) provision.period = { end: until };
  if (type === "permit") provision.purpose = [{ code: "TREAT" }, { code: "ETREAT" }];
  return {
    resourceType: "Consent", status: "proposed",
    patient: { reference: `Patient/${form.dataset.patient}` }, provision,
  };
}

async function say(command) {
  await stamp("basis", 1, command);
  location.reload();
  return localized("Done.");
}

// Where people and teams are, is known.
form.elements.role.addEventListener("change", ({ target }) => {
  form.elements.member.disabled = target.value.includes(":");
});
form.addEventListener("submit", (event) => {
  event.preventDefault();
  attempt(form.querySelector("button"), async () => {
    const answer = await post("/api/v1/consents", "application/json", JSON.stringify(consent()));
    return say(field(1, unhex((await answer.json()).command)));
  });
});
document.getElementById("known").addEventListener("click", ({ target }) => {
  const id = target.dataset.end;
  if (id) attempt(target, () => say(field(2, concat(field(1, unhex(id)), field(2, "withdrawn")))));
});
form.dataset.ready = "";
