// An invited person creates a passkey, shows its code to staff, and logs in once they have signed.

import { ask, nodePath } from "./ask.js";
import { localized } from "./localized.js";
import { createPasskey, logInByPasskey, meanings } from "./passkey.js";

const part = (id) => document.getElementById(id);
const { person, member } = part("invited").dataset;
const invitation = new URLSearchParams(location.hash.slice(1)).get("invitation") ?? "";
const pollMs = 2_000;
/** The public key made here. It tells this browser from others that have the link. */
const entry = `invitation ${person} ${invitation.slice(0, 8)}`;
let key = null;
try {
  key = JSON.parse(localStorage.getItem(entry));
} catch { /* Without storage, the code shows until the page is closed. */ }

/** Without cookies: somebody else may be logged in here. */
const send = async (fields) => (await ask(location.pathname, {
  method: "POST", credentials: "omit", headers: { "accept-language": document.documentElement.lang },
  body: new URLSearchParams({ invitation, ...fields }),
})).json();

function showStep(step) {
  for (const id of ["create", "wait", "done"]) part(id).hidden = id !== step;
}

function show({ code, needsBirthDate, isActive }) {
  showStep(isActive ? "done" : code ? "wait" : "create");
  part("code").textContent = code ?? "";
  part("birth-date").required = needsBirthDate;
  part("birth-date").parentElement.hidden = !needsBirthDate;
  part("elsewhere").hidden = !needsBirthDate;
  part("make").dataset.ready = "";
}

async function attempt(work) {
  try {
    await work();
    part("state").textContent = "";
  } catch (error) {
    if (error.status === 403 && part("done").hidden) showStep(null);
    part("state").className = "bad";
    part("state").textContent = meanings[error.name] ?? error.message;
  }
}

async function create() {
  const date = part("birth-date").value;
  // A wrong date must leave no useless passkey on the device.
  if (date) await send({ "birth-date": date });
  // The date tells a parent's passkeys apart.
  key ??= await createPasskey(person, date ? `${member} · ${date}` : member);
  try {
    localStorage.setItem(entry, JSON.stringify(key));
  } catch { /* As above. */ }
  show(await send({ "birth-date": date, ...key }));
}

part("create").addEventListener("submit", async (event) => {
  event.preventDefault();
  part("make").disabled = true;
  part("state").className = "";
  part("state").textContent = localized("Follow the prompt on your device…");
  await attempt(create);
  part("make").disabled = false;
});
part("enter").addEventListener("click", () => attempt(async () => {
  await logInByPasskey();
  location.replace(nodePath("/"));
}));
// A newer link for the same person differs only behind the #.
addEventListener("hashchange", () => location.reload());

const refresh = () => attempt(async () => show(await send(key)));
setInterval(() => part("wait").hidden || document.hidden || refresh(), pollMs);
refresh();
