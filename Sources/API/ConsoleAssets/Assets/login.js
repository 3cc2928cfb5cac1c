// Logs in with a passkey or a wallet file, or uses a log-in link up: its secret stands behind the #,
// where no server and no proxy sees it.

import { ask, nodePath, linkSecret, logIn } from "./ask.js";
import { forgetWallet, keepWallet, readWallet, sign } from "./browserkey.js";
import { localized } from "./localized.js";
import { logInByPasskey, meanings } from "./passkey.js";
import { utf8 } from "./wire.js";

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

const base64 = (bytes) => btoa(String.fromCharCode(...bytes));

/** Asks for a log-in link with a signed request (RFC 9421), as `cairn link` does, and uses it. */
async function byWallet(file) {
  const wallet = await readWallet(await file.text());
  const nonce = base64(crypto.getRandomValues(new Uint8Array(16)))
    .replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
  const algorithm = wallet.key.algorithm.name === "Ed25519" ? "ed25519" : "ecdsa-p256-sha256";
  const parameters = `("@method" "@authority" "@path" "@query");created=${Math.floor(Date.now() / 1_000)}`
    + `;nonce="${nonce}";keyid="${wallet.id}";alg="${algorithm}";tag="cairn"`;
  const { signature } = await sign(wallet.key, utf8(
    `"@method": POST\n"@authority": ${location.host}\n"@path": ${nodePath("/console/links")}\n"@query": ?\n`
    + `"@signature-params": ${parameters}`));
  const headers = { "signature-input": `cairn=${parameters}`, signature: `cairn=:${base64(signature)}:` };
  const answer = await ask("/console/links", { method: "POST", headers }).catch((error) => {
    if (error.status !== 401) throw error;
    throw new Error(localized("This wallet is not registered here, or this device's clock is wrong."));
  });
  await keepWallet(wallet);
  const words = await logIn((await answer.json()).path.split("#login=")[1]);
  if (words === null) return;
  await forgetWallet();
  throw new Error(words);
}

function offerWallet() {
  const input = Object.assign(document.createElement("input"), { type: "file", id: "wallet", hidden: true });
  const choose = Object.assign(document.createElement("button"), {
    type: "button", className: "plain", textContent: localized("Log in with a wallet file"),
  });
  choose.addEventListener("click", () => input.click());
  input.addEventListener("change", async () => {
    others.onmessage = null;
    await byWallet(input.files[0]).catch((error) => {
      state.textContent = error.message;
      state.className = "bad";
    });
    input.value = "";
  });
  button.parentElement.classList.add("buttons");
  button.after(choose, input);
}

if (button) {
  // Nobody is logged in, so the last person's wallet signs no more.
  forgetWallet().catch(() => {});
  offerWallet();
}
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
