// Makes passkeys, which an administrator then registers, and takes them back.

import { ask, nodePath } from "./ask.js";
import { localized } from "./localized.js";
import { createPasskey } from "./passkey.js";
import { attempt, field, own, post, stamp } from "./stamp.js";
import { concat, unhex } from "./wire.js";

const element = (name, properties) => Object.assign(document.createElement(name), properties);

/** Sends a new key to the administrators, and says what happens next. */
async function request({ key, ...party }) {
  const answer = await post("/key-requests", "application/x-www-form-urlencoded",
    new URLSearchParams({ key, ...party }).toString());
  const { code, isRegistered } = await answer.json();
  const words = new DocumentFragment();
  if (isRegistered) {
    document.getElementById("state").dataset.registered = "";
    words.append(localized("Your passkey is ready. You can log in and sign with it."), " ",
      element("a", { href: nodePath("/"), textContent: localized("Continue") }));
    return words;
  }
  const command = `cairn person add-key ${own.person} ${key}`
    + Object.entries(party).map(([name, value]) => ` --${name} ${value}`).join("");
  words.append(
    localized("The key is stored, and your administrator has been asked to register it. Tell them this code: {0}.", code), " ",
    localized("If you have other keys, it becomes valid after a delay. To skip the delay, run this with your wallet and have an administrator approve:"), " ",
    element("code", { textContent: command, dir: "ltr" }));
  return words;
}

const make = async () =>
  request(await createPasskey(own.person, document.querySelector(".me span")?.textContent ?? "Cairn"));

async function revoke(key) {
  await stamp("people", 3, field(3, concat(field(1, unhex(own.person)), field(2, unhex(key)))));
  location.reload();
  return localized("Removed.");
}

/** Ends what an application may do while its person is away. */
async function end(application) {
  await ask(`/api/v1/people/${own.person}/applications/${application}`, {
    method: "DELETE",
    headers: { "x-cairn-guard": document.querySelector("meta[name=guard]")?.content ?? "" },
  });
  location.reload();
  return localized("Ended.");
}

document.getElementById("main").addEventListener("click", ({ target }) => {
  if (target.id === "make") attempt(target, make);
  if (target.dataset.revoke) attempt(target, () => revoke(target.dataset.revoke));
  if (target.dataset.end) attempt(target, () => end(target.dataset.end));
});
document.getElementById("make").dataset.ready = "";
