// A patient's rules at all members, and answers to access requests. For another member the command
// is signed with the same passkey, and this node only relays it.

import { ask, nodePath } from "./ask.js";
import { localized } from "./localized.js";
import { attempt, field, own, post, signedItem, stamp, stamped } from "./stamp.js";
import { concat, domainDigest, hex, unhex, utf8 } from "./wire.js";

const protobuf = "application/x-protobuf";
const pollMs = 2_000;

async function submit(command, signer) {
  if (!signer) return stamp("basis", 1, command);
  const passkeys = `${own.passkeys} ${signer.passkeys}`.trim();
  const { item } = await signedItem("basis", 1, command, { ...signer, passkeys });
  return post(`/api/v1/portal/transactions?member=${signer.member}`, protobuf, item);
}

/** The form as a FHIR Consent (docs/guides/consent.md). */
function consent(form, patient) {
  const { type = "permit", audience, until, sensitive } = Object.fromEntries(new FormData(form));
  const [kind, id, member = id] = audience.split(":");
  const actor = Object.entries({ member, [kind]: id })
    .map(([kind, value]) => ({ reference: { identifier: { system: `urn:cairn:${kind}`, value } } }));
  const provision = { type, actor };
  if (until) provision.period = { end: until };
  if (type === "permit") provision.purpose = [{ code: "TREAT" }, { code: "ETREAT" }];
  if (type === "permit" && sensitive) provision.securityLabel = [{ code: "N" }, { code: "R" }];
  return JSON.stringify({
    resourceType: "Consent", status: "proposed", patient: { reference: `Patient/${patient}` }, provision,
  });
}

async function addRule(form) {
  const { patient, connection } = form.closest("[data-patient]").dataset;
  const place = connection ? `/api/v1/portal/${patient}/consents?connection=${connection}` : "/api/v1/consents";
  const { command, commands = [command], signer } =
    await (await post(place, "application/json", consent(form, patient))).json();
  await submit(field(1, unhex(commands[0])), signer);
}

function endRule(button, id) {
  const { signer } = button.closest("[data-patient]").dataset;
  return submit(field(2, concat(field(1, unhex(id)), field(2, "withdrawn"))), signer && JSON.parse(signer));
}

const pause = (ms) => new Promise((resolve) => { setTimeout(resolve, ms); });

/** Waits until this node shows a change to the connections, which another member has made. */
async function awaitConnections(patient, isDone) {
  for (let tries = 0; tries < 50; tries++) {
    const { patients } = await (await ask("/api/v1/portal")).json();
    if (isDone(patients.find(({ id }) => id === patient).connections)) return;
    await pause(200);
  }
  throw new Error(localized("Saved, but the change has not arrived here yet. Reload this page later."));
}

async function disconnect(button) {
  const { patient, connection } = button.closest("[data-patient]").dataset;
  await endRule(button, connection);
  await awaitConnections(patient, (all) => !all.some(({ id }) => id === connection));
}

/** Accepts an invitation, as `Acceptance` describes it, and shows its code until staff have signed. */
async function accept(patient, member, text) {
  const digits = text.split("invitation=").at(-1).toLowerCase().replace(/[\s-]/g, "");
  if (!/^[0-9a-f]{20,}$/.test(digits)) {
    throw new Error(localized("Enter the invitation's link, or its code of 20 letters and digits."));
  }
  const invitation = await domainDigest("portal-invitation", unhex(member), utf8(digits.slice(0, 20)));
  const body = JSON.stringify({ member, invitation: hex(invitation), stamp: hex(await stamped(invitation)) });
  const wait = document.getElementById("wait");
  try {
    for (;;) {
      const { code, isActive } =
        await (await post(`/api/v1/portal/${patient}/invitations`, "application/json", body)).json();
      if (isActive) return;
      document.getElementById("state").textContent = "";
      document.getElementById("code").textContent = code;
      if (wait.hidden) {
        wait.hidden = false;
        wait.scrollIntoView({ block: "center" });
      }
      do await pause(pollMs); while (document.hidden);
    }
  } finally {
    wait.hidden = true;
  }
}

async function connect(form) {
  const patient = form.dataset.connect;
  const { member, invitation } = Object.fromEntries(new FormData(form));
  if (invitation.trim()) await accept(patient, member, invitation);
  // After an invitation the member has connected the account, and nothing is left to sign.
  const answer = await post(`/api/v1/portal/${patient}/connections?member=${member}`, protobuf);
  const { commands, signer } = await answer.json();
  for (const command of commands) await submit(field(1, unhex(command)), signer);
  await awaitConnections(patient, (all) => all.some((connection) => connection.member === member));
}

/** Staff answer a request with a share for the requester. */
async function share(form) {
  const { dataset } = form;
  const query = new URLSearchParams(
    [["subject", dataset.share], ["requester", dataset.requester], ...new FormData(form)]);
  const { handles, terms } = await (await post(`/api/v1/shares?${query}`, "text/plain")).json();
  await stamp("sharing", 1, field(1, concat(
    field(1, unhex(dataset.grantee)), ...handles.map((handle) => field(2, unhex(handle))),
    field(3, "read"), field(4, "treat"), field(5, Number(dataset.until)), field(6, unhex(terms)))));
}

/** A requester or an approver signs the command that the page has prepared. */
const release = ({ dataset }) => stamp("release", 1, unhex(dataset.release));

/** What a form does, by its data attribute. */
const forms = { rule: addRule, connect, share, release };

function run(button, work, next) {
  attempt(button, async () => {
    await work();
    if (next) location.assign(nodePath(next));
    else location.reload();
    return localized("Saved.");
  });
}

const main = document.getElementById("main");
main.addEventListener("submit", (event) => {
  const form = event.target;
  const work = forms[Object.keys(forms).find((name) => name in form.dataset)];
  if (!work) return;
  event.preventDefault();
  run(form.querySelector("button"), () => work(form), form.dataset.next);
});
main.addEventListener("click", ({ target }) => {
  if (target.dataset.end) run(target, () => endRule(target, target.dataset.end));
  if (target.dataset.disconnect) run(target, () => disconnect(target));
});
main.addEventListener("change", ({ target }) => {
  // A block covers sensitive records anyway.
  if (target.name === "type") target.form.elements.sensitive.disabled = target.value === "deny";
});
main.dataset.ready = "";
