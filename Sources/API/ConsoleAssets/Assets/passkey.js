// Passkeys, and signatures in the form that the ledger has.

import { hex, unhex } from "./wire.js";

/** The browser's passkeys; it has them on https pages, and on the machine itself. */
export function passkeys() {
  if (navigator.credentials && window.PublicKeyCredential) return navigator.credentials;
  throw new Error("Passkeys need HTTPS and a browser that supports them.");
}

const order = 0xffffffff00000000ffffffffffffffffbce6faada7179e84f3b9cac2fc632551n;

/** A signature as the ledger has it: r and s in 32 bytes each, the lower of the two s that hold. */
export function lowS(...parts) {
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

/** What browsers' own errors mean here. */
export const meanings = {
  NotAllowedError: "The passkey request was cancelled or timed out. Try again.",
  SecurityError: "Passkeys need a host name, not an IP address. On this machine, use localhost.",
};
