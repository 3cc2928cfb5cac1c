// Gets a blindly signed token in a session, and spends it outside of one.

import { ask, nodePath } from "./ask.js";
import { blind, finalize, random } from "./blindrsa.js";
import { localized } from "./localized.js";
import { verify } from "./verify.js";
import { hex, sha256, unhex, utf8 } from "./wire.js";

const api = "/api/v1/surveys";
const anonymous = { credentials: "omit", cache: "no-store" };
const element = (name, properties) => Object.assign(document.createElement(name), properties);
const alert = (textContent) => element("p", { className: "alert", role: "alert", textContent });
const unsafe = () => localized("This survey's key could not be confirmed, so your answer might not be anonymous. No answer was sent.");

async function post(path, body, options) {
  const headers = { "content-type": "application/json", ...options.headers };
  return (await ask(api + path, { ...options, method: "POST", headers, body: JSON.stringify(body) })).json();
}

/** An open survey, if strangers get the same one, and no other for its subject. */
async function publicSurvey(id) {
  const surveys = (await (await ask(api, anonymous)).json()).surveys.filter(({ status }) => status === "open");
  const subjects = new Set(surveys.map(({ question: { effects, medicine, title } }) => `${!effects.length} ${medicine ?? title.toLowerCase()}`));
  const survey = surveys.find((one) => one.id === id);
  if (!survey) throw new Error(localized("This survey is closed."));
  if (subjects.size !== surveys.length) throw new RangeError();
  const { modulus, question: { title, medicine, batch, effects } } = survey;
  const lines = ["cairn/v1/survey", modulus, title, medicine ?? "", batch, ...effects];
  if (hex(await sha256(utf8(lines.join("\n")))) !== id) throw new RangeError();
  return survey;
}

/** Throws unless the survey's id is the first version of the record that its number names. */
async function requireOnLedger({ id, number }, headers) {
  const network = localStorage.getItem("network") ?? (await (await ask("/.well-known/cairn")).json()).network;
  localStorage.setItem("network", network);
  const record = hex(await sha256(utf8(`cairn/v1/survey/${number}`))).slice(0, 32);
  const shown = { resourceType: "PrivateRecord", keys: ["survey"], data: id };
  const { proof } = await post("/proofs", { survey: id }, { headers });
  const parts = {};
  if (!await verify(unhex(proof), { network, record, shown, version: 1 }, () => {}, parts)) throw new RangeError();
  // A conditional write may have written nothing.
  if (parts.writes[parts.write].has(4) || parts.subject.intent.string(2) !== "main") throw new RangeError();
}

/** The request is saved before it is sent, and the node signs the same one again. */
async function obtain(survey, entry) {
  const saved = JSON.parse(localStorage.getItem(entry));
  if (saved?.signature) return saved;
  const headers = { "x-cairn-guard": document.querySelector("meta[name=guard]")?.content ?? "" };
  const listed = await publicSurvey(survey);
  await requireOnLedger(listed, headers);
  const { modulus } = listed;
  const nonce = saved?.nonce ?? random(32);
  const { blinded, inverse } = saved ?? await blind(survey + nonce, modulus);
  localStorage.setItem(entry, JSON.stringify({ nonce, blinded, inverse }));
  const { blindSignature } = await post("/tokens", { survey, blinded }, { headers });
  const token = { nonce, signature: await finalize(blindSignature, survey + nonce, inverse, modulus) };
  localStorage.setItem(entry, JSON.stringify(token));
  return token;
}

async function showLink(form, survey) {
  const entry = `survey/${survey}/${form.dataset.person}`;
  const { nonce, signature } = await navigator.locks.request(entry, () => obtain(survey, entry));
  form.replaceChildren(
    element("a", { href: nodePath(`/surveys/public#${survey}.${nonce}.${signature}`), textContent: localized("Your private link") }),
    element("p", { role: "status", textContent: localized("Copy this link and keep it to yourself. To stay anonymous, open it on another day, in a private window, on another internet connection.") }));
}

const [linked, nonce, signature] = location.hash.slice(1).split(".");

async function answer(form, survey) {
  const choices = new FormData(form).getAll("choice");
  if (!choices.length) throw new Error(localized("Choose an option."));
  await publicSurvey(survey);
  const { repeated } = await post("/answers", { survey, nonce, signature, choices }, anonymous);
  const textContent = repeated ? localized("This link was already used. Its first answer counts.") : localized("Thank you. Your answer was received.");
  form.replaceChildren(element("p", { role: "status", textContent }));
}

for (const section of document.querySelectorAll("main section")) if (nonce && section.id !== linked) section.remove();
for (const form of document.querySelectorAll("main section form")) {
  const section = form.closest("section");
  form.parentElement.hidden = !form.dataset.person && !nonce;
  form.addEventListener("change", ({ target }) => {
    for (const box of form.elements.choice) if ((box.value === "None") !== (target.value === "None")) box.checked = false;
  });
  form.addEventListener("submit", async (event) => {
    event.preventDefault();
    if (form.ariaBusy) return;
    form.ariaBusy = "true";
    form.querySelector(".alert")?.remove();
    await (form.dataset.person ? showLink : answer)(form, section.id).catch((error) => {
      const words = error.status === 409 ? localized("You already have a link. Use the browser in which you first asked for it.") : error.message;
      form.prepend(alert(error instanceof RangeError ? unsafe() : words));
    });
    form.ariaBusy = null;
  });
}
if (nonce && !document.getElementById(linked)) document.getElementById("main").append(alert(localized("This survey is closed.")));
addEventListener("hashchange", () => location.hash.includes(".") && location.reload());
