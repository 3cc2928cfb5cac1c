// Keys that this browser keeps and no script can read, for devices without passkeys. They ask nobody
// who it is: whatever runs on this page can stamp with them (docs/guides/personal-keys.md).

import { compressed, domainDigest, hex } from "./wire.js";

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

/** The ids that the ledger gives to the keys in this browser, whosever they are. */
export const kept = () => asked("readonly", (keys) => keys.getAllKeys());

export const privateKey = (id) => asked("readonly", (keys) => keys.get(id));

export const forget = (id) => asked("readwrite", (keys) => keys.delete(id));

/** Draws a key and keeps it; resolves to the public half as the ledger has it. */
export async function draw() {
  if (!crypto.subtle) throw new Error("Storing a key requires a page loaded over HTTPS.");
  const pair = await crypto.subtle.generateKey(
    { name: "ECDSA", namedCurve: "P-256" }, false, ["sign"]);
  const key = compressed(new Uint8Array(await crypto.subtle.exportKey("raw", pair.publicKey)));
  const p256 = 2;
  const id = hex(await domainDigest("public-key", [p256], key));
  await asked("readwrite", (keys) => keys.put(pair.privateKey, id));
  // Otherwise the browser may clear it away when the disk gets full.
  await navigator.storage?.persist?.();
  return key;
}
