// Keys that this browser keeps and no script can read, for devices without passkeys. They ask nobody
// who it is: whatever runs on this page can stamp with them (docs/guides/personal-keys.md).

import { localized } from "./localized.js";
import { lowS } from "./passkey.js";
import { compressed, concat, domain, domainDigest, hex, unhex } from "./wire.js";

const open = () => new Promise((resolve, reject) => {
  const request = indexedDB.open("cairn", 1);
  request.onupgradeneeded = () => request.result.createObjectStore("keys");
  request.onsuccess = () => resolve(request.result);
  request.onerror = () => reject(request.error);
});

/** Asks the store, and resolves to its answer once that is kept. */
async function asked(mode, question) {
  const store = await open();
  try {
    const transaction = store.transaction("keys", mode);
    const request = question(transaction.objectStore("keys"));
    await new Promise((resolve, reject) => {
      transaction.oncomplete = resolve;
      transaction.onabort = () => reject(transaction.error);
    });
    return request.result;
  } finally {
    store.close();
  }
}

/** The entry of the open wallet: its person and network, its key's id, and what derives keys. */
const walletEntry = "wallet";

/** The ids that the ledger gives to the keys in this browser, whosever they are. */
export const kept = async () =>
  (await asked("readonly", (keys) => keys.getAllKeys())).filter((id) => id !== walletEntry);

export const privateKey = (id) => asked("readonly", (keys) => keys.get(id));

export const store = (id, key) => asked("readwrite", (keys) => keys.put(key, id));

export const forget = (id) => asked("readwrite", (keys) => keys.delete(id));

/** Draws a key and keeps it; resolves to the public half as the ledger has it. */
export async function draw() {
  if (!crypto.subtle) throw new Error(localized("Storing a key requires a page loaded over HTTPS."));
  const pair = await crypto.subtle.generateKey(
    { name: "ECDSA", namedCurve: "P-256" }, false, ["sign"]);
  const key = compressed(new Uint8Array(await crypto.subtle.exportKey("raw", pair.publicKey)));
  const p256 = 2;
  const id = hex(await domainDigest("public-key", [p256], key));
  await store(id, pair.privateKey);
  // Otherwise the browser may clear it away when the disk gets full.
  await navigator.storage?.persist?.();
  return key;
}

/** By their names in a wallet: the ledger's number, and what makes a secret PKCS #8 (RFC 5958). */
const schemes = {
  ed25519: { number: 1, algorithm: { name: "Ed25519" }, prefix: "302e020100300506032b657004220420" },
  p256: {
    number: 2, algorithm: { name: "ECDSA", namedCurve: "P-256" },
    prefix: "3041020100301306072a8648ce3d020106082a8648ce3d030107042730250201010420",
  },
};

const fromBase64url = (text) =>
  Uint8Array.from(atob(text.replaceAll("-", "+").replaceAll("_", "/")), (sign) => sign.charCodeAt(0));

const imported = ({ algorithm, prefix }, secret, isExportable = false) =>
  crypto.subtle.importKey("pkcs8", concat(unhex(prefix), secret), algorithm, isExportable, ["sign"]);

const keyID = async ({ number }, publicKey) =>
  hex(await domainDigest("public-key", [number], fromBase64url(publicKey)));

/** The default key of a wallet file (docs/reference/file-formats.md). Nothing of it is sent. */
export async function readWallet(text) {
  if (!crypto.subtle) throw new Error(localized("Using a wallet requires a page loaded over HTTPS."));
  const line = (name) => text.match(new RegExp(`^${name} (.+?)\\r?$`, "m"))?.[1] ?? "";
  if (line("sealed")) {
    throw new Error(localized("Browsers cannot open a wallet that has a passphrase. Use a passkey, or cairn link."));
  }
  const [name, publicKey] = line("key").split(" ");
  if (!text.startsWith("-----BEGIN CAIRN WALLET-----") || !Object.hasOwn(schemes, name)
    || !/^[\w-]{43,}$/.test(line("secret"))) throw new Error(localized("This file is not a Cairn wallet."));
  const secret = fromBase64url(line("secret")).subarray(0, 32);
  return {
    person: line("person"), network: line("network"), id: await keyID(schemes[name], publicKey),
    key: await imported(schemes[name], secret),
    root: await crypto.subtle.importKey("raw", secret, "HKDF", false, ["deriveBits"]),
  };
}

/** Lets a wallet sign in this browser, until the log-in page is shown again. */
export async function keepWallet({ key, ...wallet }) {
  await forgetWallet();
  await store(walletEntry, wallet);
  await store(wallet.id, key);
}

export async function forgetWallet() {
  const wallet = await privateKey(walletEntry);
  if (!wallet) return;
  await forget(wallet.id);
  await forget(walletEntry);
}

/** A person's key for another member, as `cairn portal key` derives it; null without their wallet. */
export async function derivedKey(person, member) {
  const wallet = await privateKey(walletEntry);
  if (wallet?.person !== person) return null;
  const info = concat(domain("member-key"), unhex(member));
  const secret = new Uint8Array(await crypto.subtle.deriveBits(
    { name: "HKDF", hash: "SHA-256", salt: unhex(wallet.network), info }, wallet.root, 256));
  const key = await imported(schemes.ed25519, secret, true);
  const { x } = await crypto.subtle.exportKey("jwk", key);
  return { id: await keyID(schemes.ed25519, x), key, line: `ed25519:${x}` };
}

/** Signs with a key of this browser: its scheme's number on the ledger, and the signature. */
export async function sign(key, message) {
  const isEd25519 = key.algorithm.name === "Ed25519";
  const made = new Uint8Array(await crypto.subtle.sign(
    isEd25519 ? key.algorithm : { name: "ECDSA", hash: "SHA-256" }, key, message));
  return isEd25519
    ? { scheme: schemes.ed25519.number, signature: made }
    : { scheme: schemes.p256.number, signature: lowS(made.subarray(0, 32), made.subarray(32)) };
}
