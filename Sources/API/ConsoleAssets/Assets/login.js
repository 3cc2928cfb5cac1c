// Logs in with a passkey, or uses a log-in link up: its secret stands behind the #,
// where no server and no proxy sees it.

import { nodePath, linkSecret, logIn } from "./ask.js";
import { localized } from "./localized.js";
import { logInByPasskey, meanings } from "./passkey.js";

const state = document.getElementById("state");
const button = document.getElementById("passkey");
/** Hears of links that are used up in other tabs. */
const others = new BroadcastChannel("log-in");

/** Shows what this page stands in place of, an application's question for example. */
const goOn = () => location.replace(nodePath(location.pathname) + location.search);

async function look() {
  const token = linkSecret();
  if (token === null) return;
  others.onmessage = null;
  state.textContent = localized("Logging in…");
  state.className = "";
  const words = await logIn(token, location.pathname);
  if (words === null) return;
  state.textContent = words;
  state.className = "bad";
}

// Releases up to 0.8.0 left private keys there, with which any user of this browser could sign.
try {
  indexedDB.deleteDatabase("cairn");
} catch { /* A browser that forbids storage has none. */ }

// Pages that lead on by themselves have no such button.
if (button) others.onmessage = goOn;
button?.addEventListener("click", async () => {
  state.textContent = localized("Follow the prompt on your device…");
  state.className = "";
  try {
    await logInByPasskey();
    others.postMessage(null);
    goOn();
  } catch (error) {
    state.textContent = meanings[error.name] ?? error.message;
    state.className = "bad";
  }
});

addEventListener("hashchange", look);
look();
