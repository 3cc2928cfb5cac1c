// Checks a proof (docs/reference/proof-format.md) in this browser, with WebCrypto and what the proof brings; the
// server's word counts for nothing. Every step says what it compared, and the last what it did not.

import {
  Message, big32, concat, cosignedAt, domain, domainDigest, equal, hex, parseNote, rootOf, sha256,
  signed, utf8,
} from "./wire.js";
import { linesOf, rootOver } from "./elements.js";
import { locale, localized, localizedIn, localizedPlural, timeZone } from "./localized.js";

const magics = [utf8("cairn-proof-1\n"), utf8("cairn-proof-2\n")];
const schemes = { 1: "Ed25519", 2: "P-256", 3: "ML-DSA-65", 4: "WebAuthn" };
const purposes = {
  1: localized("author's signature"), 2: localized("signed by the node on the author's behalf"), 3: localized("handed over"), 4: localizedIn("signature", "accepted"),
  5: localizedIn("signature", "approved"),
};

/** The checks in their order, each with its name in the page's language. */
export const titles = {
  "Proof file": localized("Proof file"), Network: localized("Network"), Content: localized("Content"),
  "Shown here": localized("Shown here"), Signatures: localized("Signatures"), Node: localized("Node"),
  Inclusion: localized("Inclusion"), Block: localizedIn("ledger", "Block"), Membership: localized("Membership"),
  Cosignatures: localized("Cosignatures"),
};
export const names = Object.keys(titles);

export const unchecked = [
  localized("That the record's content is true: only who signed it, and when."),
  localized("That there is no later version."),
  localized("Which file a URL in the record refers to: the server resolves it."),
  localized("The id, the version, the time and resolved references, which the server fills in."),
  localized("That each member and person was admitted by the rules: cairn verify checks that."),
  localized("That your first visit reached the right network: confirm its digest with someone you trust."),
];

class Failure extends Error {}
const require = (condition, words) => {
  if (!condition) throw new Failure(words);
};
const short = (bytes) => `${hex(bytes).slice(0, 16)}…`;

/**
 * Runs all checks. `told(name, state, words)` hears of each: "ok", "bad", or "open" where this
 * browser cannot check it. Gives true where every check that could be made holds.
 */
export async function verify(file, { network, record, shown, version }, told, c = {}) {
  let good = true;
  const step = async (name, body) => {
    try {
      const words = await body();
      if (words?.open) told(name, "open", words.open);
      else told(name, "ok", words);
    } catch (error) {
      // Older browsers have no Ed25519: that says nothing about the record.
      if (error.name === "NotSupportedError") {
        told(name, "open", localized("this browser cannot check such signatures; cairn verify does"));
        return;
      }
      good = false;
      told(name, "bad", error instanceof Failure ? error.message : localized("cannot be read ({0})", error.message));
    }
  };
  await step("Proof file", async () => {
    const end = file.length - 32;
    const magic = magics.find((one) => end > one.length && equal(file.subarray(0, one.length), one));
    require(magic, localized("this is not a proof file"));
    require(equal(await sha256(file.subarray(0, end)), file.subarray(end)),
      localized("the file does not match its digest"));
    read(c, new Message(file.subarray(magic.length, end)));
    return localized("{0} bytes, digest {1}", file.length, short(file.subarray(end)));
  });
  if (!c.subject) return false;
  await step("Network", () => checkNetwork(c, network));
  await step("Content", () => checkContent(c, record));
  await step("Shown here", () =>
    shown instanceof Uint8Array ? checkBytes(c, shown) : checkShown(c, shown, version));
  await step("Signatures", () => checkStamps(c));
  await step("Node", () => checkNode(c));
  await step("Inclusion", () => checkInclusion(c));
  await step("Block", () => checkBlock(c));
  await step("Membership", () => checkMembership(c));
  await step("Cosignatures", () => checkCosignatures(c));
  return good;
}

/**
 * Runs all checks of a file's proof, against the bytes that the page shows. Gives one line: what
 * holds. Throws with the names of what does not.
 */
export async function verifyFile(file, { network, record, bytes }) {
  const bad = [];
  let open = "";
  const c = {};
  const told = (name, state, words) => {
    if (state === "bad") bad.push(`${titles[name]}: ${words}`);
    if (state === "open") open = words;
  };
  await verify(file, { network, record, shown: bytes, version: null }, told, c);
  if (bad.length) throw new Error(bad.join("; "));
  const words = localized("{0} bytes, as this page shows them, match what was signed as record {1}", bytes.length, record.slice(0, 8));
  return open ? { open: `${words}; ${open}` } : words;
}

/** Takes the proof apart. */
function read(c, proof) {
  c.genesis = proof.bytes(2);
  c.body = new Message(new Message(c.genesis).bytes(1));
  c.membership = proof.messages(4).map(provenTransaction);
  c.seal = proof.message(6);
  c.write = proof.number(7);
  c.note = parseNote(proof.bytes(8));
  c.opening = proof.has(9) ? proof.message(9) : null;
  c.record = proof.bytes(10);
  c.subject = provenTransaction(proof.message(5));
  c.writes = new Message(c.subject.intent.bytes(9)).messages(1);
  collect(c);
}

function provenTransaction(wire) {
  const bytes = wire.bytes(1);
  const transaction = new Message(bytes);
  const intentBytes = transaction.bytes(1);
  return {
    wire, bytes, intentBytes, intent: new Message(intentBytes), stamps: transaction.messages(2),
    leaf: wire.big(7), path: wire.all(8), deferral: transaction.has(4) ? transaction.message(4) : null,
  };
}

/**
 * Who holds which key: from the genesis, and from the members' and people's transactions. What was
 * proposed counts as if it had been carried out: whether it was is not followed here, and said.
 */
function collect(c) {
  c.keys = [];
  c.members = new Map();
  c.proposed = new Map();
  c.proposals = 0;
  // Members that were to be struck.
  c.leaving = new Set();
  // Whether finality takes more than two thirds, and whether a proposal may have changed that.
  c.twoThirds = c.body.message(5).number(8) === 1;
  c.quorumOpen = false;
  // The validators' ids, as if every proposal and activation had taken effect; null while all
  // members are validators.
  c.validators = null;
  c.validatorsOpen = false;
  const hasValidators = (versions) => versions.some((one) => one.string(1) === "members" && one.number(2) >= 7);
  let seats = hasValidators(c.body.messages(10));
  const seat = (named) => {
    const roll = [...new Set([...c.members.keys(), ...c.proposed.keys()])].filter((id) => !c.leaving.has(id)).sort();
    const kept = (named ?? c.validators ?? roll.slice(0, 7)).filter((id) => roll.includes(id));
    const others = roll.filter((id) => !kept.includes(id));
    c.validators = seats && roll.length >= 4 ? [...kept, ...others.slice(0, Math.max(0, 4 - kept.length))] : null;
  };
  c.revoked = new Set();
  // Keys of nodes that were ended: their bytes, not their ids.
  c.ended = new Set();
  c.houses = new Map();
  const key = (wire, owner) =>
    c.keys.push({ scheme: wire.number(1), bytes: wire.bytes(2), owner: hex(owner) });
  const person = (wire) => wire.messages(3).forEach((one) => key(one, wire.bytes(1)));
  const node = (wire) => {
    key(wire.message(3), wire.bytes(1));
    c.houses.set(hex(wire.bytes(1)), hex(wire.bytes(2)));
  };
  const member = (wire, into = c.members) =>
    into.set(hex(wire.bytes(1)), { name: wire.string(2), key: wire.bytes(4) });
  c.body.messages(7).forEach((one) => member(one));
  c.body.messages(8).forEach(node);
  c.body.messages(9).forEach(person);
  const replace = (wire, members) => {
    const known = wire.message(2);
    if (known.has(1)) key(known.message(1), wire.bytes(1));
    if (!known.has(4)) return;
    const house = c.houses.get(hex(wire.bytes(1)));
    const { name } = c.members.get(house) ?? c.proposed.get(house);
    (c.members.has(house) ? members : c.proposed).set(house, { name, key: known.bytes(4) });
  };
  const govern = (intent, isBefore, members) => {
    const command = new Message(intent.bytes(9));
    if (intent.string(7) === "members") {
      if (command.has(1)) {
        const admit = command.message(1);
        member(admit.message(1), members);
        admit.messages(2).forEach(node);
        admit.messages(3).forEach(person);
      }
      if (command.has(2)) node(command.message(2).message(1));
      if (command.has(8)) replace(command.message(8), members);
      if (command.has(9) && isBefore) {
        c.ended.add(hex(command.message(9).message(2).message(1).bytes(2)));
      }
      if (command.has(10)) {
        const house = hex(command.message(10).bytes(1));
        if (members === c.proposed) c.leaving.add(house);
        else for (const some of [c.members, c.proposed]) some.delete(house);
      }
      if (command.has(13)) {
        c.quorumOpen = members === c.proposed;
        if (!c.quorumOpen) c.twoThirds = command.message(13).number(1) === 1;
      }
      if (command.has(4) && hasValidators(command.message(4).messages(1))) seats = c.validatorsOpen = true;
      if ([1, 4, 10, 13, 14].some((field) => command.has(field))) {
        seat(command.has(14) ? command.message(14).all(1).map(hex) : null);
        if (members === c.proposed) c.validatorsOpen = true;
      }
    } else if (intent.string(7) === "people") {
      if (command.has(1)) person(command.message(1).message(1));
      if (command.has(2)) key(command.message(2).message(2), command.message(2).bytes(1));
      if (command.has(3) && isBefore) c.revoked.add(hex(command.message(3).bytes(2)));
      // A key that others gave whom somebody trusts.
      if (command.has(10)) key(command.message(10).message(2), command.message(10).bytes(1));
    }
  };
  for (const { intent, leaf } of c.membership) {
    const isBefore = leaf < c.subject.leaf;
    if (intent.string(7) !== "approvals") {
      govern(intent, isBefore, c.members);
      continue;
    }
    const command = new Message(intent.bytes(9));
    if (!command.has(1)) continue;
    c.proposals += 1;
    govern(new Message(command.message(1).bytes(1)), isBefore, c.proposed);
  }
}

async function findKey(c, id) {
  for (const key of c.keys) {
    key.id ??= hex(await keyId(key));
    if (key.id === hex(id)) return key;
  }
  return null;
}

const keyId = (key) => domainDigest("public-key", [key.scheme], key.bytes);

async function checkNetwork(c, network) {
  c.network = await domainDigest("genesis", c.genesis);
  require(hex(c.network) === network,
    localized("the proof is for network {0}, not the one this browser knows", short(c.network)));
  require(equal(c.subject.intent.bytes(1), c.network), localized("the record was signed for another network"));
  require(c.note.origin === `cairn/${network}/${c.subject.intent.string(2)}`,
    localized("the checkpoint belongs to another log"));
  return localized("{0}, genesis {1}", c.body.string(2), short(c.network));
}

async function checkContent(c, record) {
  require(c.opening, localized("the proof does not include the content"));
  require(c.write < c.writes.length, localized("the transaction has no such write"));
  const write = c.writes[c.write];
  require(hex(write.bytes(1)) === record && equal(c.record, write.bytes(1)),
    localized("the transaction writes another record"));
  const made = await commitment(c.opening, write.message(3).number(1));
  const committed = write.message(3).bytes(2);
  require(equal(made, committed),
    localized("the content gives the commitment {0}, but {1} was signed", short(made), short(committed)));
  return localized("{0} bytes match the signed commitment {1}", c.opening.bytes(2).length, short(committed));
}

/** What an opened content comes to: over its bytes (scheme 1), or over its elements as well. */
async function commitment(opening, scheme) {
  const secret = opening.bytes(1);
  const key = await crypto.subtle.importKey(
    "raw", secret, { name: "HMAC", hash: "SHA-256" }, false, ["sign"]);
  const whole = new Uint8Array(await crypto.subtle.sign(
    "HMAC", key, concat(domain("commitment"), opening.bytes(2))));
  const lines = scheme === 2 ? linesOf(opening.bytes(2)) : null;
  return lines
    ? domainDigest("commitment-elements", whole, await rootOver(lines, secret)) : whole;
}

function checkShown(c, shown, version) {
  require(c.writes[c.write]?.number(2) + 1 === version, localized("the proof is for another version"));
  const content = JSON.parse(new TextDecoder().decode(c.opening.bytes(2)));
  const place = difference(content, shown, "");
  require(place === null, localized("what this page shows is not what was signed: {0} differs", place));
  return localized("version {0} as this page shows it is what was signed", version);
}

/** A file is stored as it is, or as base64 inside of a Binary resource. */
function checkBytes(c, shown) {
  const content = c.opening.bytes(2);
  if (equal(content, shown)) return localized("the bytes are the same");
  let inside = null;
  try {
    const binary = JSON.parse(new TextDecoder("utf-8", { fatal: true }).decode(content));
    if (binary.resourceType === "Binary") inside = atob(binary.data.replace(/\s/g, ""));
  } catch { /* It is no resource, then. */ }
  require(inside !== null && equal(Uint8Array.from(inside, (one) => one.charCodeAt(0)), shown),
    localized("what this page shows is not what was signed"));
  return localized("the bytes match the data in the signed resource");
}

/** Where two resources differ, apart from what the server fills in; null where they do not. */
function difference(a, b, place) {
  if (typeof a !== "object" || a === null || typeof b !== "object" || b === null) {
    return a === b ? null : place || localized("the whole record");
  }
  for (const key of new Set([...Object.keys(a), ...Object.keys(b)])) {
    if (place === "" && (key === "id" || key === "meta")) continue;
    if ((key === "reference" || key === "url") && typeof a[key] === "string"
      && typeof b[key] === "string") continue;
    const inside = Array.isArray(a) ? `${place}[${key}]` : place ? `${place}.${key}` : key;
    const found = difference(a[key], b[key], inside);
    if (found !== null) return found;
  }
  return null;
}

async function checkStamps(c) {
  const id = await domainDigest("intent", c.subject.intentBytes);
  require(c.subject.stamps.length > 0, localized("the transaction has no signature"));
  const said = [];
  let open = false;
  // Roles are not followed here, so any approval of a deferred write may be its release.
  const isRelease = (stamp) => c.subject.deferral !== null && stamp.number(2) === 5;
  const hasRelease = c.subject.stamps.some(isRelease);
  for (const stamp of c.subject.stamps) {
    const scheme = stamp.number(1);
    const key = await findKey(c, stamp.bytes(3));
    require(key && key.scheme === scheme, localized("the proof names no owner of the key {0}", short(stamp.bytes(3))));
    require((hasRelease && !isRelease(stamp)) || (!c.revoked.has(key.id) && !c.ended.has(hex(key.bytes))),
      localized("the key {0}… had already been revoked", key.id.slice(0, 16)));
    // Who else approves or accepts is the ledger's question.
    const owner = { 1: c.subject.intent.bytes(3), 2: c.subject.wire.bytes(2) }[stamp.number(2)];
    require(!owner || key.owner === hex(owner), localized("the signing key belongs to someone else"));
    const holds = await signed(scheme, key.bytes, stamp.bytes(4), await stampMessage(stamp, id));
    require(holds !== false, localized("the {0} signature is invalid", schemes[scheme]));
    open ||= holds === null;
    said.push(`${purposes[stamp.number(2)] ?? localized("additional signature")}, ${schemes[scheme]}`
      + ` ${key.id.slice(0, 16)}…`);
  }
  const words = said.join("; ");
  if (open) return { open: localized("this browser cannot check: {0}", words) };
  return hasRelease ? { open: localized("{0}; use cairn verify to check that a privacy officer released it", words) } : words;
}

/** The bytes that a stamp signs. */
async function stampMessage(stamp, id) {
  const purpose = [stamp.number(2)];
  if (stamp.has(7)) {
    const place = stamp.message(7);
    const root = await rootOf(id, place.number(1), place.number(2), place.all(3));
    require(root, localized("the signature's Merkle path is invalid"));
    return concat(domain("stamp-batch"), purpose, big32(place.number(2)), root);
  }
  const zero = new Uint8Array(32);
  const chain = stamp.has(5) || stamp.has(6)
    ? [stamp.has(5) ? stamp.bytes(5) : zero, stamp.has(6) ? stamp.bytes(6) : zero] : [];
  return concat(domain("stamp"), purpose, id, ...chain);
}

async function checkNode(c) {
  const { wire } = c.subject;
  c.leafDigest = await domainDigest("transaction", c.subject.bytes);
  const root = await rootOf(c.leafDigest, wire.number(3), wire.number(4), wire.all(5));
  require(root, localized("the Merkle path in the node's submission is invalid"));
  const node = hex(wire.bytes(2));
  const message = concat(
    domain("submission"), c.network, wire.bytes(2), big32(wire.number(4)), root);
  const inForce = (one) => one.owner === node && !c.ended.has(hex(one.bytes));
  for (const key of c.keys.filter(inForce)) {
    if (await signed(key.scheme, key.bytes, wire.bytes(6), message)) {
      return localized("submitted by node {0}, whose signature is valid", node.slice(0, 8));
    }
  }
  throw new Failure(localized("the signature of node {0} is invalid", node.slice(0, 8)));
}

async function inLog(c, digest, leaf, path) {
  const root = await rootOf(digest, leaf, c.note.size, path);
  return root !== null && equal(root, c.note.root);
}

async function checkInclusion(c) {
  const { leaf, path } = c.subject;
  require(await inLog(c, c.leafDigest ?? await domainDigest("transaction", c.subject.bytes),
    leaf, path), localized("leaf {0} does not lead to the checkpoint's root {1}", leaf, short(c.note.root)));
  return localized("leaf {0} of {1} leads by {2} steps to root {3}", leaf, c.note.size, path.length, short(c.note.root));
}

async function checkBlock(c) {
  const bytes = c.seal.bytes(1);
  const header = new Message(bytes);
  const hash = await sha256(await domainDigest("header", bytes));
  const leaf = c.seal.big(2);
  require(await inLog(c, hash, leaf, c.seal.all(3)), localized("block {0} is not in this log", header.big(4)));
  require(equal(header.bytes(2), c.network), localized("the block belongs to another network"));
  require(header.big(11) === leaf && c.subject.leaf < leaf
    && c.subject.leaf >= leaf - BigInt(header.number(8)), localized("the block does not contain this record"));
  c.time = header.number(5);
  const shown = (ms) => new Date(ms).toLocaleString(locale, { dateStyle: "medium", timeStyle: "medium", timeZone });
  const words = localized("block {0}, {1}, hash {2}", header.big(4), shown(c.time), short(hash));
  const { deferral, intent } = c.subject;
  if (!deferral) return words;
  const claimed = deferral.big(3);
  require(intent.big(4) <= claimed && claimed <= intent.big(5) && claimed <= header.big(5),
    localized("the time that the node claims does not fit the signature or the block"));
  return localized("{0}; written offline, according to the node on {1}", words, shown(Number(claimed)));
}

async function checkMembership(c) {
  for (const { bytes, leaf, path } of c.membership) {
    require(await inLog(c, await domainDigest("transaction", bytes), leaf, path),
      localized("a membership transaction is not in the log at leaf {0}", leaf));
  }
  const seal = new Message(c.genesis);
  require(seal.messages(2).length > 0, localized("the genesis is not signed"));
  const words = `${localizedPlural("{0} member", "{0} members", c.members.size)}, `
    + localizedPlural("{0} change in the proof", "{0} changes in the proof", c.membership.length);
  if (!c.proposals) return words;
  return { open: localized("{0}; use cairn verify to check whether {1} took effect", words, localizedPlural("{0} proposal", "{0} proposals", c.proposals)) };
}

async function checkCosignatures(c) {
  const signers = [];
  let proposed = 0;
  for (const signature of c.note.signatures) {
    let found = null;
    for (const [id, { name, key }] of c.members) {
      if (await cosignedAt(c.note, signature, `${c.note.origin}/${id}`, key) === null) continue;
      found = name;
      c.leaving.delete(id);
    }
    for (const [id, { name, key }] of c.proposed) {
      if (found !== null) break;
      if (await cosignedAt(c.note, signature, `${c.note.origin}/${id}`, key) === null) continue;
      found = name;
      if (!c.members.has(id)) proposed += 1;
    }
    require(found !== null && !signers.includes(signature.name),
      localized("a signature on the checkpoint of {0} leaves is not from a member", c.note.size));
    signers.push(signature.name);
    signers.words = [...(signers.words ?? []), found];
  }
  const members = c.members.size + proposed;
  if (c.validators) {
    const count = c.validators.filter((id) => signers.includes(`${c.note.origin}/${id}`)).length;
    const all = c.validators.length;
    const words = localized("{0}: {1} of {2} signed {3} leaves", signers.words?.join(", "), count, all, c.note.size);
    if (3 * count > 2 * all) return words;
    // Under any other rule that may hold, three validators or a majority have signed.
    require(c.validatorsOpen && (signers.length >= 3 || 2 * signers.length > members - c.leaving.size),
      localized("{0} of {1} members signed: not more than two thirds", count, all));
    return { open: localized("{0}; use cairn verify to check which quorum applies", words) };
  }
  const gone = [...c.leaving].filter((id) => c.members.has(id)).length;
  const reaches = (all, twoThirds) => signers.length * (twoThirds ? 3 : 2) > all * (twoThirds ? 2 : 1);
  const isStrict = c.twoThirds && !c.quorumOpen;
  require(reaches(members - gone, isStrict), isStrict
    ? localized("{0} of {1} members signed: not more than two thirds", signers.length, members)
    : localized("{0} of {1} members signed: not a majority", signers.length, members));
  const words = localized("{0}: {1} of {2} signed {3} leaves", signers.words.join(", "), signers.length, members, c.note.size);
  if (reaches(members, c.twoThirds || c.quorumOpen)) return words;
  if (reaches(members, isStrict)) return { open: localized("{0}; use cairn verify to check which quorum applies", words) };
  return { open: localized("{0}; use cairn verify to check whether {1} of the others were removed", words, gone) };
}
