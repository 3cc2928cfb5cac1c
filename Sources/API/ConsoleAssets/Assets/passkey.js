// Passkeys, and signatures in the form that the ledger has.

import { ask } from "./ask.js";
import { localized } from "./localized.js";
import { compressed, concat, domainDigest, hex, unhex } from "./wire.js";

/** The browser's passkeys; it has them on https pages, and on the machine itself. */
export function passkeys() {
  if (navigator.credentials && window.PublicKeyCredential) return navigator.credentials;
  throw new Error(localized("Passkeys need HTTPS and a browser that supports them."));
}

const order = 0xffffffff00000000ffffffffffffffffbce6faada7179e84f3b9cac2fc632551n;

/** A signature as the ledger has it: r and s in 32 bytes each, the lower of the two s that hold. */
function lowS(...parts) {
  const [r, s] = parts.map((part) => BigInt(`0x${hex(part)}`));
  return unhex([r, s > order / 2n ? order - s : s]
    .map((part) => part.toString(16).padStart(64, "0")).join(""));
}

/** The same, out of what WebAuthn gives. */
function plain(der) {
  const next = 6 + der[3];
  return lowS(der.subarray(4, next - 2), der.subarray(next, next + der[next - 1]));
}

/** A passkey's answer to a challenge, in the parts that count. */
export async function answered(challenge) {
  const { response } = await passkeys().get({
    publicKey: { challenge, userVerification: "required" },
  });
  return {
    data: new Uint8Array(response.authenticatorData),
    client: new Uint8Array(response.clientDataJSON),
    signature: plain(new Uint8Array(response.signature)),
    user: new Uint8Array(response.userHandle ?? []),
  };
}

/** The page signs no bytes as the node sends them: these could be a stamp's. */
export async function logInByPasskey() {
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
}

const base64url = (bytes) => btoa(String.fromCharCode(...bytes))
  .replaceAll("+", "-").replaceAll("/", "_").replace(/=+$/, "");

/** Browsers report a missing algorithm and a cancelled prompt alike, so the message names both. */
function explain(error) {
  if (!["NotAllowedError", "NotSupportedError"].includes(error.name)) throw error;
  throw new Error(localized("No passkey was created: the request was cancelled, or the device is not supported. Cairn accepts only ES256 passkeys, and older versions of Windows Hello offer only RS256. Try again, or use a phone or a security key."));
}

/** Creates a passkey under a name; resolves to the form fields of its public key. */
export async function createPasskey(person, name) {
  const random = (count) => crypto.getRandomValues(new Uint8Array(count));
  const { response } = await passkeys().create({
    publicKey: {
      rp: { name: "Cairn" },
      // Its own id each time, for a device keeps one passkey for each; it tells who logs in.
      user: { id: concat(unhex(person), random(16)), name, displayName: name },
      challenge: random(32),
      pubKeyCredParams: [{ type: "public-key", alg: -7 }],
      authenticatorSelection: { residentKey: "required", userVerification: "required" },
    },
  }).catch(explain);
  // The last of the key's DER form: 4, then x and y of the point (RFC 5480).
  const point = new Uint8Array(response.getPublicKey()).slice(-65);
  return {
    key: `webauthn:${base64url(compressed(point))}`, "relying-party": location.hostname, origin: location.origin,
  };
}

/** What browsers' own errors mean here. */
export const meanings = {
  NotAllowedError: localized("The passkey request was cancelled or timed out. Try again."),
  SecurityError: localized("Passkeys need a host name, not an IP address. On this machine, use localhost."),
};
