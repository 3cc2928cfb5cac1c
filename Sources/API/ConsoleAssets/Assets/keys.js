// Makes keys, which an administrator then registers, and takes them back.

import { ask } from "./ask.js";
import { draw, forget, kept } from "./browserkey.js";
import { passkeys } from "./passkey.js";
import { attempt, field, own, post, stamp } from "./stamp.js";
import { compressed, concat, unhex } from "./wire.js";

const base64url = (bytes) => btoa(String.fromCharCode(...bytes))
  .replaceAll("+", "-").replaceAll("/", "_").replace(/=+$/, "");

/** The secret of the invitation link that opened this page, if one did. */
const invitation = new URLSearchParams(location.hash.slice(1)).get("invitation");

/** Sends a new key to the administrators, and says what happens next. */
async function request(place, key, party = {}) {
  const answer = await post(
    invitation === null ? "/key-requests" : location.pathname, "application/x-www-form-urlencoded",
    new URLSearchParams({ key, ...party, invitation: invitation ?? "" }).toString());
  const words = new DocumentFragment();
  words.append(`The key is stored ${place}, and your administrator has been asked to register it. `
    + `Tell them this code: ${(await answer.json()).code}.`);
  if (invitation !== null) {
    document.getElementById("make").remove();
    return words;
  }
  const code = document.createElement("code");
  code.textContent = `cairn person add-key ${own.person} ${key}`
    + Object.entries(party).map(([name, value]) => ` --${name} ${value}`).join("");
  words.append(" If you have other keys, it becomes valid after a delay. To skip the delay, run ",
    code, " with your wallet and have an administrator approve.");
  return words;
}

/** Browsers report a missing algorithm and a cancelled prompt alike, so the message names both. */
function explain(error) {
  if (!["NotAllowedError", "NotSupportedError"].includes(error.name)) throw error;
  throw new Error("No passkey was created: the request was cancelled, or the device is not "
    + "supported. Cairn accepts only ES256 passkeys, and older versions of Windows Hello offer "
    + "only RS256. Try again, or use a phone or a security key.");
}

async function make() {
  const name = document.querySelector(".me span")?.textContent ?? "Cairn";
  const random = (count) => crypto.getRandomValues(new Uint8Array(count));
  const { response } = await passkeys().create({
    publicKey: {
      rp: { name: "Cairn" },
      // Its own id each time, for a device keeps one passkey for each; it tells who logs in.
      user: { id: concat(unhex(own.person), random(16)), name, displayName: name },
      challenge: random(32),
      pubKeyCredParams: [{ type: "public-key", alg: -7 }],
      authenticatorSelection: { residentKey: "required", userVerification: "required" },
    },
  }).catch(explain);
  // The last of the key's DER form: 4, then x and y of the point (RFC 5480).
  const point = new Uint8Array(response.getPublicKey()).slice(-65);
  return request("on this device", `webauthn:${base64url(compressed(point))}`,
    { "relying-party": location.hostname, origin: location.origin });
}

const keep = async () => request("in this browser", `p256:${base64url(await draw())}`);

async function revoke(key) {
  await stamp("people", 3, field(3, concat(field(1, unhex(own.person)), field(2, unhex(key)))));
  await forget(key);
  location.reload();
  return "Removed.";
}

/** Ends what an application may do while its person is away. */
async function end(application) {
  await ask(`/api/v1/people/${own.person}/applications/${application}`, {
    method: "DELETE",
    headers: { "x-cairn-guard": document.querySelector("meta[name=guard]")?.content ?? "" },
  });
  location.reload();
  return "Ended.";
}

document.getElementById("main").addEventListener("click", ({ target }) => {
  if (target.id === "make") attempt(target, make);
  if (target.id === "keep") attempt(target, keep);
  if (target.dataset.revoke) attempt(target, () => revoke(target.dataset.revoke));
  if (target.dataset.end) attempt(target, () => end(target.dataset.end));
});
document.getElementById("make").dataset.ready = "";

// The ledger does not know where a key is.
for (const id of await kept()) {
  const row = document.querySelector(`[data-revoke="${id}"]`)?.closest("tr");
  if (row) row.querySelector("span").textContent = "In this browser";
}
