// One record: what it says, its files, its stamps, its block, its receipt, and the check.

import { Unanswered, ask, nodePath, bytes as bytesOf, sentence } from "./ask.js";
import { isolated, locale, localized, localizedIn, localizedPlural, timeZone, translatedTerm } from "./localized.js";

// The verifier loads with the first record that is opened.
let names, titles, unchecked, verify, verifyFile;
// The node's words for the codes of the open record.
let terms = new Map();

const make = (name, attributes = {}, ...children) => {
  const node = document.createElement(name);
  for (const [key, value] of Object.entries(attributes)) {
    if (key === "on") node.addEventListener("click", value);
    else node.setAttribute(key, value);
  }
  node.append(...children);
  return node;
};
const words = (name) => {
  const said = name.replace(/(?<=.)([A-Z])/g, (letter) => ` ${letter.toLowerCase()}`);
  return translatedTerm(said[0].toUpperCase() + said.slice(1));
};
const time = (ms) => new Date(ms).toLocaleString(locale, { dateStyle: "medium", timeStyle: "short", timeZone });
const step = (name) => titles[name] ?? name;
const silent = new Set(["resourceType", "id", "meta", "text", "contained", "implicitRules", "language"]);

const technical = new Set(["identifier", "masterIdentifier", "content", "presentedForm", "context", "class", "intent", "requisition"]);

export class Panel {
  constructor(root, patient, marked) {
    Object.assign(this, { root, patient, marked });
  }

  get base() { return nodePath(`/patients/${this.patient}/records/${this.reference}`); }

  async open(reference, from) {
    this.reference = reference;
    // Until the new one is here there is nothing to check.
    this.record = null;
    this.from = from ?? this.from;
    this.root.hidden = false;
    this.cover(matchMedia("(max-width: 720px)").matches);
    this.root.classList.remove("wide");
    document.body.classList.add("open");
    this.root.replaceChildren(this.top(localized("Opening…")));
    try {
      const body = await (await ask(this.base)).json();
      ({ names, titles, unchecked, verify, verifyFile } = await import("./verify.js"));
      if (this.reference !== reference) return;
      this.record = body;
      this.render();
    } catch (error) {
      if (this.reference !== reference) return;
      this.root.replaceChildren(this.top(localized("Request failed")), make("p", { class: "bad" }, error.message));
    }
    this.root.querySelector("h2").focus();
  }

  close() {
    if (this.root.hidden) return;
    this.root.hidden = true;
    this.cover(false);
    document.body.classList.remove("open");
    this.from?.focus?.();
  }

  /** What the panel hides altogether takes no focus. */
  cover(isHidden) {
    document.querySelector(".bar").inert = isHidden;
    for (const other of this.root.parentElement.children) {
      if (other !== this.root) other.inert = isHidden;
    }
  }

  top(title) {
    return make("div", { class: "top" }, make("h2", { tabindex: "-1" }, title),
      make("button", { type: "button", class: "quiet", "aria-label": localized("Close"), on: () => this.closed() }, "✕"));
  }

  render() {
    const { title, resource, transaction, versions, files, source, sections, dosage } = this.record;
    terms = new Map(Object.entries(this.record.terms));
    const newest = versions[0];
    const [fields, details] = [make("dl"), make("dl")];
    for (const [key, value] of Object.entries(resource)) {
      if (silent.has(key) || key.startsWith("_")) continue;
      const isSubject = ["subject", "patient"].includes(key) && value?.reference?.startsWith("Patient/");
      if (isSubject || value?.reference === `Patient/${this.patient}`) continue;
      const lines = dosage && key.startsWith("dosage") ? [dosage] : say(value).map(translatedTerm);
      if (!lines.length) continue;
      (technical.has(key) ? details : fields).append(make("dt", {}, label(key)),
        make("dd", {}, ...lines.map((line) => make("p", {}, this.named(line)))));
    }
    const stored = make("p", { class: "when" }, localized("{0}, version {1}, stored {2} at {3}", words(resource.resourceType), newest.version, time(newest.timeMs), source));
    this.files = make("div", { class: "files" });
    files.forEach((file, number) => this.files.append(this.file(file, number)));
    // What features add is markup from the node, which has escaped the text in it.
    const added = document.createRange().createContextualFragment(sections);
    this.check = make("div");
    this.details = make("details", {}, make("summary", {}, localized("Details and proof")), details,
      make("h3", {}, localized("Proof")), ...this.proof(transaction, newest), this.history(versions), this.raw(resource));
    this.root.replaceChildren(this.top(title), make("div", {}, ...added.querySelectorAll(".note")), fields, this.files, added, stored, this.details);
  }

  proof(transaction, newest) {
    if (!transaction) {
      return [make("p", { class: "sentence" }, localized("This version is stored only at this site. It is not on the ledger yet, so it cannot be verified."))];
    }
    if (isExcerpt(this.record)) {
      return [this.stamps(transaction), make("p", { class: "sentence" }, localized("This is an excerpt. Only the member that keeps the record can prove its content.")),
        this.receipt(transaction, newest)];
    }
    return [
      this.stamps(transaction),
      make("div", { class: "acts" },
        make("button", { type: "button", class: "first", "data-act": "verify", on: () => this.verify() }, localized("Verify")),
        make("a", { href: `${this.base}/proof`, download: `${this.reference.replace("/", "-")}.proof` }, localized("Download the proof"))),
      this.check, this.receipt(transaction, newest)];
  }

  /** A reference to a record of this page leads there. */
  named(line) {
    const title = this.titled?.(line);
    return title ? make("a", { href: `#${line}`, "data-record": line }, title) : isolated(line);
  }

  stamps(transaction) {
    const own = transaction.stamps.some((stamp) => stamp.purpose === "author");
    const [id, member] = [this.record.author.slice(0, 8), this.record.custodian];
    const who = member ? localized("person {0} of {1}", id, member) : localized("person {0}", id);
    return make("p", { class: "sentence" }, own
      ? localized("Signed by {0} with their own key, and by the node that submitted it.", who)
      : localized("Written by {0}. The node signed it on their behalf: they were logged in but did not sign with their own key.", who));
  }

  receipt(transaction, newest) {
    const rows = make("dl");
    const row = (name, value) => rows.append(make("dt", {}, name), make("dd", {}, make("code", {}, String(value))));
    rows.append(make("dt", {}, localized("Block time")), make("dd", {}, time(transaction.timeMs)));
    row(localized("Block"), transaction.height);
    row(localized("Block hash"), this.record.block);
    row(localized("Index in the block"), transaction.index);
    row(localized("Index in the log"), transaction.leaf);
    row(localized("Transaction"), transaction.id);
    row(localized("Record"), this.record.record);
    transaction.stamps.forEach((stamp) => row(localized("Signature, {0}", translatedTerm(stamp.purpose)), `${stamp.scheme} ${stamp.key}`));
    row(localized("Node"), transaction.node);
    const write = transaction.writes.find((one) => one.record === this.record.record);
    if (write) row(localized("Commitment"), write.commitment);
    return make("details", {}, make("summary", {}, localized("Signatures, block and write receipt")), rows);
  }

  history(versions) {
    const lines = versions.map(({ deleted, version, timeMs, height }) => {
      const name = deleted ? localized("{0} (deletion)", version) : version;
      return make("p", {}, height === undefined
        ? localized("Version {0}, {1}, not on the ledger yet", name, time(timeMs))
        : localized("Version {0}, {1}, block {2}", name, time(timeMs), height));
    });
    return make("details", {}, make("summary", {}, localizedPlural("One version", "{0} versions", versions.length)), ...lines);
  }

  raw(resource) {
    return make("details", {}, make("summary", {}, localized("As FHIR")), make("pre", {}, JSON.stringify(resource, null, 2)));
  }

  file(file, number) {
    const url = `${this.base}/files/${number}`;
    const title = file.title || localized("File");
    if (file.elsewhere !== undefined) {
      return make("p", { class: "quiet" }, file.elsewhere
        ? localized("{0} is not stored here, but at {1}.", title, file.elsewhere) : localized("{0} is not stored here.", title));
    }
    const area = make("div");
    const acts = make("div", { class: "acts" });
    const kind = /pdf|png|jpe?g/i.exec(file.mediaType)?.[0];
    const isSignal = /edf/i.test(file.mediaType) || /\.edf$/i.test(file.title);
    const act = (name, on) => acts.append(make("button", { type: "button", class: "plain", on }, name));
    if (kind === "pdf") {
      act(localized("Open {0}", title), () => {
        this.root.classList.add("wide");
        area.replaceChildren(make("iframe", { src: `${url}?show=1`, title }));
      });
    } else if (kind) {
      area.append(make("img", { class: "shown", src: `${url}?show=1`, alt: title }));
    }
    if (isSignal) act(localized("Draw the signal"), () => this.signal(url, area));
    if (file.mediaType === "application/vnd.cairn.sealed") {
      const words = localized("End-to-end encrypted by its author: no node can read it. Its recipients open it with cairn open.");
      area.append(make("p", { class: "quiet" }, words));
    }
    acts.append(make("a", { href: url, download: fileName(title, file.mediaType) }, localized("Download {0}", title)));
    return make("div", {}, acts, area);
  }

  async signal(url, area) {
    this.root.classList.add("wide");
    area.replaceChildren(make("p", { class: "quiet" }, localized("Reading the signal…")));
    try {
      const { EDF, drawECG } = await import("./ecg.js");
      drawECG(area, new EDF(await bytesOf(await ask(url))));
    } catch (error) {
      area.replaceChildren(make("p", { class: "bad" }, localized("The signal cannot be drawn. {0}", sentence(error.message))));
    }
  }

  async verify() {
    if (this.root.hidden || !this.record?.transaction || isExcerpt(this.record) || this.running) return;
    this.running = this.details.open = true;
    const { reference, record } = this;
    const { version } = record.versions[0];
    const list = make("ol", { class: "steps", "aria-label": localized("Checks") });
    const verdict = make("p", { class: "verdict", role: "status" }, localized("Checking…"));
    this.check.replaceChildren(verdict, list);
    const bad = [];
    const open = [];
    let unanswered = null;
    const tell = (name, state, said) => {
      if (state === "bad") bad.push(name);
      if (state === "open") open.push(name);
      const mark = { ok: "full", bad: "bad", open: "hollow" }[state];
      list.append(make("li", { class: state, "data-step": name },
        make("span", { class: `mark ${mark}`, role: "img", "aria-label": { ok: localized("passed"), bad: localized("failed"), open: localized("not checked") }[state] }),
        make("span", { class: "name" }, step(name)), make("span", { class: "words" }, said)));
    };
    try {
      if (!globalThis.crypto?.subtle) throw new Unanswered(localized("Verification requires a page loaded over HTTPS."));
      const [discovery, file] = await Promise.all([
        ask("/.well-known/cairn").then((answer) => answer.json()),
        ask(`${this.base}/proof?version=${version}`).then(bytesOf),
      ]).catch((error) => { throw new Unanswered(error.message); });
      // The network of the first visit counts: another one later is told.
      const network = localStorage.getItem("network") ?? discovery.network;
      localStorage.setItem("network", network);
      await verify(file, { network, record: record.record, shown: record.resource, version }, tell);
      await this.verifyFiles(network, tell);
      const missing = names.filter((name) => !list.querySelector(`[data-step="${name}"]`));
      if (!bad.length && missing.length) bad.push(...missing);
    } catch (error) {
      if (error instanceof Unanswered) unanswered = error.message;
      else tell(localized("Verification"), "bad", error.message);
    }
    this.running = false;
    if (this.record !== record) return;
    if (unanswered !== null && !bad.length) {
      // That nobody could look says nothing about the record.
      verdict.textContent = localized("Not checked. {0}", unanswered);
      return;
    }
    const holds = !bad.length && !open.length;
    verdict.textContent = bad.length ? localized("Verification failed: {0}", bad.map(step).join(", "))
      : open.length ? localized("Partly verified. This browser could not check: {0}.", open.map(step).join(", ")) : localized("Verified in this browser");
    verdict.classList.toggle("bad", bad.length > 0);
    this.check.append(make("details", { class: "limits" }, make("summary", {}, localized("What this does not check")),
      make("ul", { class: "not" }, ...unchecked.map((line) => make("li", {}, line)))));
    this.marked(reference, version, bad.length ? "bad" : holds ? "full" : "half");
  }

  /** The files that the record names are records of their own. */
  async verifyFiles(network, tell) {
    for (const [number, file] of this.record.files.entries()) {
      if (!file.isApart) continue;
      const name = localized("File {0}", file.title || number + 1);
      const url = `${this.base}/files/${number}`;
      try {
        const [proof, bytes] = await Promise.all([
          ask(`${url}/proof`).then(async (answer) =>
            ({ record: answer.headers.get("cairn-record"), file: await bytesOf(answer) })),
          ask(url).then(bytesOf),
        ]);
        const words = await verifyFile(proof.file, { network, record: proof.record, bytes });
        if (words.open) tell(name, "open", words.open);
        else tell(name, "ok", words);
      } catch (error) {
        if (error instanceof Unanswered) throw error;
        // What the node will not prove whole is not checked; the verdict says so.
        tell(name, error.status === 422 ? "open" : "bad", error.message);
      }
    }
  }
}

const isExcerpt = ({ resource }) => resource.meta?.tag?.some(({ code }) => code === "SUBSETTED");

/** A name under which the file opens elsewhere: with the ending of its kind. */
function fileName(title, mediaType) {
  const ending = {
    "application/pdf": "pdf", "image/png": "png", "image/jpeg": "jpg", "application/dicom": "dcm",
    "application/edf": "edf", "text/plain": "txt", "application/json": "json", "text/csv": "csv",
    "application/vnd.cairn.sealed": "sealed",
  }[mediaType];
  return !ending || new RegExp(`\\.${ending}$`, "i").test(title) ? title : `${title}.${ending}`;
}

const label = (key) => words(key.replace(/(DateTime|CodeableConcept|Quantity|String|Boolean|Integer|Period)$/, "") || key);

/** The words of a narrative, without its markup. */
const plain = (div) => new DOMParser().parseFromString(div.replace(/<[^>]*>/g, " "), "text/html")
  .body.textContent.replace(/\s+/g, " ").trim();

/** A question of a form with its answers, and those that follow from it. */
function question({ linkId, text, answer = [], item = [] }) {
  const said = answer.flatMap(({ item: more, ...one }) => Object.values(one).flatMap(say));
  return [[text ?? linkId, said.join(", ")].filter(Boolean).join(" – "),
    ...say([...item, ...answer.flatMap((one) => one.item ?? [])])];
}

/** A value of any of FHIR's types as lines of text. */
function say(value) {
  if (value === null || value === undefined) return [];
  if (Array.isArray(value)) return value.flatMap(say);
  if (typeof value === "boolean") return [value ? localized("yes") : localized("no")];
  if (typeof value !== "object") {
    const text = String(value);
    if (locale !== "en-GB" && /^\d{4}-\d\d-\d\d$/.test(text) && Date.parse(text)) {
      return [new Date(text).toLocaleDateString(locale, { dateStyle: "medium", timeZone: "UTC" })];
    }
    return [/^\d{4}-\d\d-\d\dT/.test(text) ? time(Date.parse(text)) : terms.get(text) ?? text];
  }
  if (value.linkId) return question(value);
  if (value.div) return [plain(value.div)];
  if (value.coding || typeof value.text === "string") {
    const named = value.coding?.filter((one) => one.display);
    return [value.text ?? say(named.length ? named : value.coding).join(", ")].filter(Boolean);
  }
  const term = terms.get(`${value.system ?? ""}|${value.code}`);
  if (term && !value.display) return [term];
  if (value.reference || value.display) return [value.display ?? value.reference];
  if (value.value !== undefined && (value.unit || value.code)) return [`${value.comparator ?? ""}${value.value} ${value.unit ?? value.code}`];
  if (value.start || value.end) return [localizedIn("period", "{0} to {1}", say(value.start)[0] ?? "…", say(value.end)[0] ?? "…")];
  if (value.family || value.given) return [[value.given?.join(" "), value.family].filter(Boolean).join(" ")];
  if (value.system && value.value !== undefined) return [String(value.value)];
  return Object.entries(value).filter(([key]) => !["id", "extension", "url", "data", "div"].includes(key))
    .flatMap(([key, inside]) => say(inside).map((line) => `${label(key)}: ${translatedTerm(line)}`));
}
