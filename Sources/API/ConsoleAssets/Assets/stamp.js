// Stamps a command with a passkey, and hands it in.

import { ask, nodePath, bytes, sentence } from "./ask.js";
import { localized } from "./localized.js";
import { answered, meanings } from "./passkey.js";
import { concat, domain, domainDigest, hex, Message, sha256, signed, unhex, utf8 } from "./wire.js";

/** Of whoever is logged in: network, person, passkeys and, in a demo, the keys that its node has. */
export const own = document.getElementById("stamping")?.dataset ?? {};

/** The node's time in milliseconds, by which it judges: this device's clock may be minutes off. */
function nodeTime() {
  const told = Number(document.querySelector("meta[name=now]")?.content);
  const [page] = performance.getEntriesByType("navigation");
  if (!told || !page) return Date.now();
  return Math.floor(told + Date.now() - performance.timeOrigin - page.responseStart);
}

/** The ledger's: no block is older than the one before, also where that one's clock was ahead. */
function ledgerTime() {
  const newest = document.querySelector("meta[name=ledger]")?.content;
  return Math.max(nodeTime(), Number(newest ?? 0));
}

function varint(value) {
  const bytes = [];
  for (let rest = BigInt(value); ; rest >>= 7n) {
    if (rest < 128n) return [...bytes, Number(rest)];
    bytes.push(Number(rest & 127n) | 128);
  }
}

/** A field of a Protobuf message: a number, text, or bytes. */
export function field(number, value) {
  if (typeof value === "number") return concat(varint(number << 3), varint(value));
  const content = typeof value === "string" ? utf8(value) : value;
  return concat(varint((number << 3) | 2), varint(content.length), content);
}

export const post = (place, type, body, headers = {}) => ask(place, {
  method: "POST",
  headers: {
    ...headers,
    "content-type": type,
    "x-cairn-guard": document.querySelector("meta[name=guard]")?.content ?? "",
  },
  body,
});

/** The id of the passkey that signed: browsers do not tell which public key it has. */
async function passkeyID(signer, signature, message) {
  for (const passkey of signer.passkeys.split(" ")) {
    const [id, key] = passkey.split(":").map(unhex);
    if (await signed(2, key, signature, message)) return id;
  }
  throw new Error(localized("This passkey is not registered to you. Choose another one."));
}

const [asAuthor, asApprover] = [1, 5];

const stampMessage = (id, purpose) => concat(domain("stamp"), [purpose], id);

/** A stamp by the demo's node, for one of its invented people. */
async function bySampleKey(id, purpose) {
  const answer = await post(
    "/console/sample/stamps", "application/json", JSON.stringify({ id: hex(id), purpose }));
  return unhex((await answer.json()).stamp);
}

/** A stamp by a passkey. */
async function byPasskey(signer, message, purpose) {
  if (!signer.passkeys) {
    throw new Error(localized("You have no key for this browser, or it is not valid yet: see “Your keys”."));
  }
  const { data, client, signature } = await answered(await sha256(message));
  const key = await passkeyID(signer, signature, concat(data, await sha256(client)));
  const webauthn = 4;
  return concat(
    field(1, webauthn), field(2, purpose), field(3, key), field(4, signature),
    field(8, concat(field(1, data), field(2, client))));
}

/** A stamp on what has this id. */
export const stamped = (id, signer = own, purpose = asAuthor) =>
  (own.keys ? bySampleKey(id, purpose) : byPasskey(signer, stampMessage(id, purpose), purpose));

/** An approval of a transaction that somebody else wrote. */
export const approval = (id) => stamped(id, own, asApprover);

/** The header that says by one's own key that a request is one's own, where a session is not enough. */
export async function byOwnKey(method, path) {
  const made = `${Math.floor(nodeTime() / 1_000)}.${hex(crypto.getRandomValues(new Uint8Array(16)))}`;
  const id = await domainDigest("own-key", utf8(`${method} ${path} ${made}`));
  return { "cairn-own-key": `${made}.${hex(await stamped(id))}` };
}

/**
 * A signed command as a SubmitItem, and its transaction's id. A patient's person at another member
 * is a signer like `own`.
 */
export async function signedItem(contract, version, command, signer = own) {
  const now = ledgerTime();
  const intent = concat(
    field(1, unhex(own.network)), field(2, "main"), field(3, unhex(signer.person)),
    field(4, now - 60_000), field(5, now + 240_000),
    field(6, crypto.getRandomValues(new Uint8Array(16))),
    field(7, contract), field(8, version), field(9, command));
  const id = await domainDigest("intent", intent);
  return { id, item: concat(field(1, intent), field(2, await stamped(id, signer))) };
}

/** Resolves to the transaction's id once the ledger has accepted it. */
export async function stamp(contract, version, command) {
  const { id, item } = await signedItem(contract, version, command);
  const answer = await post(
    "/api/v1/ledger/main/transactions", "application/x-protobuf", field(1, item));
  const result = new Message(await bytes(answer)).message(1);
  if (result.has(2)) {
    const words = [result.string(2).replace(/^[a-z-]+: /, ""), result.string(3)];
    throw new Error(words.filter(Boolean).map(sentence).join(" "));
  }
  const reason = result.message(1).string(3);
  if (reason) throw new Error(localized("The ledger refused the change: {0}.", reason));
  return hex(id);
}

/** Says what went wrong; what is to be done under “Your keys” leads there. */
export function fail(state, error) {
  const keys = localized("Your keys");
  const [before, after] = (meanings[error.name] ?? error.message).split(`“${keys}”`);
  state.className = "bad";
  state.replaceChildren(before);
  if (after === undefined) return;
  const link = Object.assign(document.createElement("a"), { href: nodePath("/keys"), textContent: keys });
  state.append(link, after);
}

/** Does something that takes a while, and tells in #state how it goes. */
export async function attempt(button, work) {
  const state = document.getElementById("state");
  button.disabled = true;
  state.className = "";
  state.textContent = localized("Confirm on your device if prompted…");
  try {
    state.replaceChildren(await work());
  } catch (error) {
    fail(state, error);
  }
  button.disabled = false;
}
