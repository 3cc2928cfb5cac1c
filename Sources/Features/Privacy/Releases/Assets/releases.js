// Agrees that a file leaves the member, or refuses it, under one's own key.

import { localized } from "./localized.js";
import { attempt, field, stamp } from "./stamp.js";
import { concat, unhex } from "./wire.js";

/** A command of the contract release: an answer, and its reason as the ledger has it. */
const answer = (id, reason) => field(2, concat(
  field(1, unhex(id)), ...(reason === "agreed" ? [field(2, 1)] : []), field(3, reason)));

const asked = document.getElementById("asked");

asked.addEventListener("submit", (event) => {
  event.preventDefault();
  const { submitter, target } = event;
  const reason = submitter.value || new FormData(target).get("reason");
  attempt(submitter, async () => {
    await stamp("release", 1, answer(target.dataset.release, reason));
    location.reload();
    return localized("Done.");
  });
});
asked.dataset.ready = "";
