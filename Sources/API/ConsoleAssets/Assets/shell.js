// What every page has: the live head, keys, help, log-out, and links that log somebody else in.

import { ask, nodePath, linkSecret, logIn, sentence } from "./ask.js";
import { locale, localized, localizedIn, timeZone, wallClock } from "./localized.js";

const all = (name) => document.querySelectorAll(`[data-live=${name}]`);
const set = (nodes, words) => nodes.forEach((node) => { node.textContent = words; });
const number = new Intl.NumberFormat(locale);
const moment = (ms) =>
  new Date(ms).toLocaleString(locale, { dateStyle: "medium", timeStyle: "medium", timeZone });

export const live = { height: -1, size: 0, members: [], root: "" };

function block(data) {
  if (data.height <= live.height) return;
  live.height = data.height;
  set(all("height"), number.format(data.height));
  const rows = document.querySelector("#blocks tbody");
  if (!rows) return;
  const row = rows.insertRow(0);
  row.className = "new";
  for (const words of [
    number.format(data.height), moment(data.timeMs),
    data.accepted + (data.refused ? `, ${data.refused} refused` : ""), number.format(data.logSize),
  ]) row.insertCell().textContent = words;
  row.insertCell().append(Object.assign(document.createElement("code"), { textContent: data.hash.slice(0, 24) }));
  while (rows.rows.length > 12) rows.deleteRow(-1);
}

function checkpoint(data) {
  const signed = data.members.filter((member) => member.atMs);
  const isFinal = signed.length >= data.required;
  Object.assign(live, { size: data.size, root: data.root, members: data.members });
  const count = localized("{0} of {1} signed", signed.length, data.members.length);
  set(all("signers"), `· ${count}`);
  document.querySelectorAll(".head [data-live=mark]").forEach((mark) => {
    mark.className = `mark ${isFinal ? "full" : "half"}`;
    const states = data.members.map((m) => (m.atMs ? localized("{0} signed", m.name) : localized("{0} not yet", m.name)));
    mark.parentElement.title = localized("Block {0}, {1}: {2}", data.height, count, states.join(", "));
  });
  set(all("sentence"), `The ledger is at block ${number.format(data.height)}. `
    + (isFinal ? `It is final: ${count.replace("signed", data.members.length === 1 ? "member" : "members")} signed it.`
      : `It is not final yet: ${count}.`));
  for (const member of data.members) {
    const row = document.querySelector(`tr[data-member="${CSS.escape(member.id)}"]`);
    if (!row?.querySelector("[data-live=mark]")) continue;
    row.querySelector("[data-live=mark]").className = `mark ${member.atMs ? "full" : "hollow"}`;
    row.querySelector("[data-live=signed]").textContent =
      member.atMs ? ` ${moment(member.atMs)}` : " not yet";
    row.querySelector("[data-live=lag]").textContent = member.lag;
  }
}

let stream = null;

/**
 * Browsers have six connections to a node for all tabs together, and a stream takes one. Tabs that
 * nobody sees leave theirs to the others: with six open, no page would load any more.
 */
function follow() {
  stream?.close();
  if (document.hidden) return;
  // After a while away the last rows will do.
  const place = nodePath(`/api/v1/ledger/main/events?missed=${document.getElementById("blocks") ? 12 : 1}`);
  const own = new EventSource(place);
  stream = own;
  stream.addEventListener("block", (event) => block(JSON.parse(event.data)));
  stream.addEventListener("checkpoint", (event) => checkpoint(JSON.parse(event.data)));
  stream.addEventListener("open", () => document.body.classList.remove("cut-off"));
  stream.addEventListener("error", async () => {
    document.body.classList.add("cut-off");
    set(all("signers"), `· ${localized("reconnecting")}`);
    if (own.readyState !== EventSource.CLOSED) return;
    // A refusal is final: sessions end when nobody uses them, and when the node starts anew. Where it
    // is none, more pages are open than the node tells at once, and some of them close.
    // The stream says which: to ask for anything else would keep a session that nobody uses.
    const answer = await fetch(place).catch(() => null);
    if (answer?.status !== 401) {
      answer?.body?.cancel();
      return setTimeout(follow, 60_000);
    }
    // Nor does a screen that somebody left go on showing a record.
    if (/inactive/.test(await answer.text())) return location.reload();
    set(all("signers"), `· ${localized("log in again")}`);
    document.querySelector(".head")?.setAttribute("href", nodePath("/"));
  });
}

const guard = document.querySelector("meta[name=guard]")?.content ?? "";

/** Who logs in or out does so in all tabs: none goes on showing what the one before saw. */
const others = new BroadcastChannel("log-in");
const anew = () => location.reload();
others.onmessage = anew;

const endSession = () =>
  fetch(nodePath("/console/session"), { method: "DELETE", headers: { "x-cairn-guard": guard } }).catch(() => null);

/** Nothing stays on a screen that nobody uses, even if the node cannot be reached. All tabs share the time. */
const idleMs = 60_000 * document.querySelector("meta[name=idle-minutes]")?.content;
if (idleMs) {
  let usedMs = 0;
  let isCleared = false;
  const clearIfIdle = () => {
    if (isCleared || Date.now() - Math.max(usedMs, localStorage.getItem("used")) < idleMs) return;
    isCleared = true;
    document.title = "Cairn";
    document.body.replaceChildren();
    // A page that refreshes itself has kept the session alive. Any other has let it end by then.
    setTimeout(() => endSession().then(anew), 2_000);
  };
  const use = () => {
    if (usedMs) clearIfIdle();
    if (!isCleared && Date.now() - usedMs > 1_000) localStorage.setItem("used", usedMs = Date.now());
  };
  use();
  for (const name of ["pointermove", "pointerdown", "keydown", "wheel"]) addEventListener(name, use, { passive: true });
  for (const name of ["visibilitychange", "pageshow"]) addEventListener(name, clearIfIdle);
  setInterval(clearIfIdle, 1_000);
}

async function leave() {
  const answer = await endSession();
  // With 401 it had ended before.
  if (answer?.ok || answer?.status === 401) {
    sessionStorage.clear();
    others.postMessage(null);
    location.replace(nodePath("/"));
    return;
  }
  document.getElementById("main").replaceChildren(notice(answer
    ? localized("This session has not ended. Reload the page and log out again.")
    : localized("The node is not responding, so this session has not ended. Try again, or close the browser.")));
}

/** When this page came to the front: another site can have that happen between two clicks. */
let inFront = performance.now();
for (const name of ["focus", "pageshow"]) {
  addEventListener(name, (event) => { inFront = event.timeStamp; });
}

document.addEventListener("click", (event) => {
  const act = event.target.closest("[data-do]")?.dataset.do;
  if (act === "help") document.getElementById("help").showModal();
  const isMeant = !event.isTrusted || event.timeStamp - inFront > 1_000;
  if (act === "deny" || (act === "allow" && isMeant)) answerApplication(act);
  if (act === "leave") leave();
  if (act === "print") print();
});

/** Takes what somebody said to an application that asked to be let in back to it. */
async function answerApplication(answer) {
  try {
    const told = await ask(`/oauth/request${location.search}`, {
      method: "POST",
      headers: { "content-type": "application/json", "x-cairn-guard": guard },
      body: JSON.stringify({ answer, without: [...document.querySelectorAll(".scopes input:not(:checked)")].map((box) => box.value) }),
    });
    location.replace((await told.json()).location);
  } catch (error) {
    document.getElementById("main").prepend(notice(error.message));
  }
}

function notice(words) {
  const box = Object.assign(document.createElement("p"), { className: "notice bad", textContent: sentence(words) });
  box.setAttribute("role", "alert");
  return box;
}

/** A log-in link that is opened while somebody is logged in lets its own person in. */
async function change() {
  const token = linkSecret();
  if (token === null) return;
  // This page goes to the start by itself.
  others.onmessage = null;
  const words = await logIn(token);
  if (words === null) return;
  others.onmessage = anew;
  document.getElementById("main").prepend(notice(words));
}
addEventListener("hashchange", change);
change();

/** Whether a key is meant for a field that somebody types into. */
export const typing = (event) =>
  event.ctrlKey || event.metaKey || event.altKey || event.target.matches?.("input, select, textarea")
  || document.getElementById("help")?.open;

document.addEventListener("keydown", (event) => {
  if (typing(event)) {
    if (event.key === "Escape" && event.target.id === "q") event.target.blur();
    return;
  }
  const search = document.getElementById("q");
  if (event.key === "/" && search) {
    event.preventDefault();
    search.select();
  }
  if (event.key === "?") document.getElementById("help")?.showModal();
  if ((event.key === "j" || event.key === "k") && document.getElementById("results")) {
    const links = [...document.querySelectorAll("#results a")];
    const at = links.indexOf(document.activeElement);
    links.at(event.key === "j" ? Math.min(at + 1, links.length - 1) : Math.max(at - 1, 0))?.focus();
  }
});

const months = [
  localized("January"), localized("February"), localized("March"), localized("April"),
  localized("May"), localized("June"), localized("July"), localized("August"),
  localized("September"), localized("October"), localized("November"), localized("December"),
];
const written = (day, month, year, time) =>
  localizedIn("date, time", "{0}, {1}", localizedIn("day month year", "{0} {1} {2}", day, month, year), time)
    .replace(/[\u200f\u2068\u2069]/g, "");
function inWords(ms) {
  const [year, month, day, time] = wallClock(ms).split(/[-T]/);
  return written(Number(day), months[month - 1], year, time);
}
const inUTC = new RegExp(
  written("\\b(?<day>\\d\\d?)", `(?<month>${months.join("|")})`, "(?<year>\\d{4})", "(?<time>\\d\\d:\\d\\d) UTC\\b"), "g");

/** Shows what the node wrote as "3 March 2021, 14:02 UTC" in the page's zone. */
function showLocalTimes(main) {
  for (const one of main.querySelectorAll("time[data-ms]")) one.textContent = inWords(Number(one.dataset.ms));
  const texts = document.createTreeWalker(main, NodeFilter.SHOW_TEXT);
  while (texts.nextNode()) {
    const node = texts.currentNode;
    if (!node.data.includes(" UTC") || node.parentElement.matches("textarea, script")) continue;
    node.data = node.data.replace(inUTC, (...match) => {
      const { day, month, year, time } = match.at(-1);
      return inWords(Date.UTC(year, months.indexOf(month), day, ...time.split(":")));
    });
  }
}

for (const main of document.querySelectorAll("main")) {
  showLocalTimes(main);
  const now = new Date();
  if (!now.toTimeString().startsWith(wallClock(now).slice(11))) {
    main.before(Object.assign(document.createElement("p"), { id: "zone", role: "status", className: "translation", textContent: localized("Times are in the time zone {0}.", timeZone) }));
  }
  // A form that comes back replaces the page's content.
  const observer = new MutationObserver(() => showLocalTimes(main));
  for (const part of [main, ...main.querySelectorAll(".side, #queue")]) observer.observe(part, { childList: true });
}
const known = document.querySelector("#blocks tbody")?.dataset.blocks;
if (known) for (const one of JSON.parse(known)) block(one);
if (document.body.dataset.page !== "login") {
  follow();
  document.addEventListener("visibilitychange", follow);
  addEventListener("pagehide", () => stream?.close());
}

const allPages = document.querySelector(".pages details");
document.addEventListener("click", ({ target }) => {
  if (allPages && !allPages.contains(target)) allPages.open = false;
});
allPages?.addEventListener("keydown", ({ key }) => {
  if (key !== "Escape") return;
  allPages.open = false;
  allPages.firstChild.focus();
});
