// Logs in as the sample person named behind the #.

import { ask, nodePath } from "./ask.js";
import { localized } from "./localized.js";

const state = document.getElementById("state");

async function logIn() {
  const label = new URLSearchParams(location.hash.slice(1)).get("as");
  if (label === null) return;
  history.replaceState(null, "", location.pathname + location.search);
  state.className = "";
  state.textContent = localized("Logging in…");
  try {
    await ask("/console/sample", {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify({ label }),
    });
    location.replace(nodePath("/"));
  } catch (error) {
    state.className = "bad";
    state.textContent = error.message;
    state.scrollIntoView({ block: "nearest" });
  }
}

/** While the demo is being set up, shows its progress and the people who are ready. */
async function followSetUp() {
  while (document.querySelector("#sample-progress progress")) {
    await new Promise((resolve) => setTimeout(resolve, 1_000));
    const text = await ask("/console/sample").then((answer) => answer.text()).catch((error) => {
      // The next answer replaces this, should the demo be started again.
      document.querySelector("#sample-progress label").firstChild.textContent = error.message;
      return "";
    });
    const page = new DOMParser().parseFromString(text, "text/html");
    for (const selector of ["#sample-link", "#sample-progress", ".sample-people"]) {
      const [shown, current] = [document, page].map((root) => root.querySelector(selector));
      if (current && current.innerHTML !== shown.innerHTML) shown.replaceChildren(...current.childNodes);
    }
  }
}

addEventListener("hashchange", logIn);
followSetUp();
logIn();
