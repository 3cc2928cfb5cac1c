// Releases or discards a held write under the officer's own key.

import { approval, attempt, byOwnKey, post } from "./stamp.js";
import { hex, unhex } from "./wire.js";

async function decide({ release, discard, dependents }) {
  const path = release ? `/api/v1/outbox/${release}/release` : `/api/v1/outbox/${discard}/discard`;
  const body = release ? { approval: hex(await approval(unhex(release))) } : { dependents: Number(dependents) };
  await post(path, "application/json", JSON.stringify(body), release ? {} : await byOwnKey("POST", path));
  location.reload();
  return "";
}

for (const button of document.querySelectorAll("[data-release], [data-discard]")) {
  button.addEventListener("click", () => {
    button.closest("section").append(document.getElementById("state"));
    attempt(button, () => decide(button.dataset));
  });
}
