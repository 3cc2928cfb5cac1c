// Gets a blindly signed token in a session, and spends it outside of one.

import { ask } from "./ask.js";
import { blind, finalize, random } from "./blindrsa.js";
import { localized } from "./localized.js";
import { hex, sha256, utf8 } from "./wire.js";

const api = "/api/v1/surveys";
const anonymous = { credentials: "omit", cache: "no-store" };
const element = (name, properties) => Object.assign(document.createElement(name), properties);
const alert = (textContent) => element("p", { className: "alert", role: "alert", textContent });
const unsafe = () => localized("This survey's key could not be confirmed, so your answer might not be anonymous. No answer was sent.");

async function post(path, body, options) {
  const headers = { "content-type": "application/json", ...options.headers };
  return (await ask(api + path, { ...options, method: "POST", headers, body: JSON.stringify(body) })).json();
}

/** A survey's key, if strangers get the same one, and no other for its subject. */
async function publicModulus(id) {
  const { surveys } = await (await ask(api, anonymous)).json();
  const subjects = new Set(surveys.map(({ question: { effects, medicine, title } }) => `${!effects.length} ${medicine ?? title.toLowerCase()}`));
  const survey = surveys.find((one) => one.id === id);
  if (!survey || subjects.size !== surveys.length) throw new RangeError();
  const { modulus, question: { title, medicine, batch, effects } } = survey;
  const lines = ["cairn/v1/survey", modulus, title, medicine ?? "", batch, ...effects];
  if (hex(await sha256(utf8(lines.join("\n")))) !== id) throw new RangeError();
  return modulus;
}

/** The request is saved before it is sent, and the node signs the same one again. */
async function obtain(survey, entry) {
  const saved = JSON.parse(localStorage.getItem(entry));
  if (saved?.signature) return saved;
  const modulus = await publicModulus(survey);
  const nonce = saved?.nonce ?? random(32);
  const { blinded, inverse } = saved ?? await blind(survey + nonce, modulus);
  localStorage.setItem(entry, JSON.stringify({ nonce, blinded, inverse }));
  const headers = { "x-cairn-guard": document.querySelector("meta[name=guard]")?.content ?? "" };
  const { blindSignature } = await post("/tokens", { survey, blinded }, { headers });
  const token = { nonce, signature: await finalize(blindSignature, survey + nonce, inverse, modulus) };
  localStorage.setItem(entry, JSON.stringify(token));
  return token;
}

async function showLink(form, survey) {
  const entry = `survey/${survey}/${form.dataset.person}`;
  const { nonce, signature } = await navigator.locks.request(entry, () => obtain(survey, entry));
  form.replaceChildren(
    element("a", { href: `/surveys/public#${survey}.${nonce}.${signature}`, textContent: localized("Your private link") }),
    element("p", { role: "status", textContent: localized("Copy this link and keep it to yourself. To stay anonymous, open it on another day, in a private window, on another internet connection.") }));
}

const [linked, nonce, signature] = location.hash.slice(1).split(".");

async function answer(form, survey) {
  const choices = new FormData(form).getAll("choice");
  if (!choices.length) throw new Error(localized("Choose an option."));
  await publicModulus(survey);
  const { repeated } = await post("/answers", { survey, nonce, signature, choices }, anonymous);
  const textContent = repeated ? localized("This link was already used. Its first answer counts.") : localized("Thank you. Your answer was counted.");
  form.replaceChildren(element("p", { role: "status", textContent }));
}

for (const form of document.querySelectorAll("main section form")) {
  const section = form.closest("section");
  if (nonce && section.id !== linked) section.remove();
  form.parentElement.hidden = !form.dataset.person && !nonce;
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
if (nonce && !document.getElementById(linked)) document.getElementById("main").append(alert(unsafe()));
addEventListener("hashchange", () => location.hash.includes(".") && location.reload());
