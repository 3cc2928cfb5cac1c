// The client's half of RSABSSA-SHA384-PSS-Deterministic (RFC 9474), with values in hexadecimal.
// WebCrypto cannot blind, so it only hashes, draws random bytes and verifies the result.

import { big32, concat, hex, unhex } from "./wire.js";

const hashBytes = 48;
const sha384 = async (...parts) => new Uint8Array(await crypto.subtle.digest("SHA-384", concat(...parts)));
const number = (text) => BigInt(`0x${text}`);
const padded = (value, modulus) => value.toString(16).padStart(modulus.length, "0");

export const random = (count) => hex(crypto.getRandomValues(new Uint8Array(count)));

/** Throws unless the value is coprime to n. */
function invert(value, n) {
  let [a, b, x, y] = [value, n, 1n, 0n];
  while (b) [a, b, x, y] = [b, a % b, y, x - (a / b) * y];
  if (a !== 1n) throw new RangeError();
  return (x + n) % n;
}

function randomBelow(modulus) {
  for (;;) {
    const value = random(modulus.length / 2);
    if (number(value) < number(modulus)) return value;
  }
}

/** EMSA-PSS (RFC 8017 section 9.1.1), for a modulus of `size` bytes whose top bit is set. */
async function encode(message, salt, size) {
  const hash = await sha384(new Uint8Array(8), await sha384(message), salt);
  const block = concat(new Uint8Array(size - 2 * hashBytes - 2), [1], salt);
  let mask = [];
  for (let i = 0; mask.length < block.length; i += 1) mask = concat(mask, await sha384(hash, big32(i)));
  const masked = block.map((byte, i) => byte ^ mask[i]);
  masked[0] &= 0x7f;
  return number(hex(concat(masked, hash, [0xbc])));
}

/** Only tests pass the salt and the inverse. */
export async function blind(message, modulus, salt = random(hashBytes), inverse) {
  if (!/^[89a-f][0-9a-f]([0-9a-f]{2}){255,511}$/.test(modulus)) throw new RangeError();
  inverse ??= randomBelow(modulus);
  const n = number(modulus);
  const encoded = await encode(unhex(message), unhex(salt), modulus.length / 2);
  // A common factor would show through the blinding.
  invert(encoded, n);
  const r = invert(number(inverse), n);
  // The public exponent is 2^16 + 1.
  let power = r;
  for (let i = 0; i < 16; i += 1) power = (power * power) % n;
  return { blinded: padded((encoded * power * r) % n, modulus), inverse };
}

/** Unblinds a signature, and throws unless it is valid. */
export async function finalize(blindSignature, message, inverse, modulus) {
  const signature = padded((number(blindSignature) * number(inverse)) % number(modulus), modulus);
  const n = btoa(String.fromCharCode(...unhex(modulus))).replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
  const scheme = { name: "RSA-PSS", hash: "SHA-384", saltLength: hashBytes };
  const key = await crypto.subtle.importKey("jwk", { kty: "RSA", n, e: "AQAB" }, scheme, false, ["verify"]);
  if (!await crypto.subtle.verify(scheme, key, unhex(signature), unhex(message))) throw new RangeError();
  return signature;
}
