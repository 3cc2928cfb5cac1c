// Logs in with a passkey, or uses a log-in link up: its secret stands behind the #, where no server
// and no proxy sees it.

import { ask, linkSecret, logIn } from "./ask.js";
import { answered, meanings } from "./passkey.js";
import { domainDigest, hex, unhex } from "./wire.js";

const state = document.getElementById("state");
const button = document.getElementById("passkey");
/** Hears of links that are used up in other tabs. */
const others = new BroadcastChannel("log-in");

/** Shows what this page stands in place of, an application's question for example. */
const goOn = () => location.replace(location.pathname + location.search);

async function look() {
  const token = linkSecret();
  if (token === null) return;
  others.onmessage = null;
  state.textContent = "Logging in…";
  state.className = "";
  const words = await logIn(token);
  if (words === null) return;
  state.textContent = words;
  state.className = "bad";
}

/** The page signs no bytes as the node sends them: these could be a stamp's. */
async function byPasskey() {
  const { challenge } = await (await ask("/console/challenge")).json();
  const { user, data, client, signature } = await answered(
    await domainDigest("log-in", unhex(challenge)));
  await ask("/console/passkey", {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify({
      challenge, person: hex(user.subarray(0, 16)), data: hex(data), client: hex(client),
      signature: hex(signature),
    }),
  });
  others.postMessage(null);
  goOn();
}

// Pages that lead on by themselves have no such button.
if (button) others.onmessage = goOn;
button?.addEventListener("click", async () => {
  state.textContent = "Follow the prompt on your device…";
  state.className = "";
  try {
    await byPasskey();
  } catch (error) {
    state.textContent = meanings[error.name] ?? error.message;
    state.className = "bad";
  }
});

addEventListener("hashchange", look);
look();
