// Signs and submits the commands of a page that shows a SignatureRequest.

import { nodePath } from "./ask.js";
import { localized } from "./localized.js";
import { attempt, own, post, stamp } from "./stamp.js";
import { unhex } from "./wire.js";

const form = document.getElementById("signature");
const button = document.getElementById("sign");
/** A second attempt continues after the commands that the ledger has accepted. */
const waiting = form.dataset.commands.split(" ").filter(Boolean);
const fields = new URLSearchParams(new FormData(form));

async function sign() {
  while (waiting.length > 0) {
    const [contract, version, command] = waiting[0].split(":");
    fields.set("transaction", await stamp(contract, Number(version), unhex(command)));
    waiting.shift();
  }
  const { followUp, next } = form.dataset;
  if (followUp) await post(followUp, "application/x-www-form-urlencoded", fields.toString());
  location.replace(nodePath(next));
  return localized("Saved.");
}

button.addEventListener("click", () => attempt(button, sign));
button.disabled = false;
document.getElementById("no-key").hidden = Boolean(own.passkeys || own.keys);
