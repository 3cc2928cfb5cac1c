// Asking the node, in words for whoever looks at the page: its errors speak to programs.

import { localized } from "./localized.js";

const patienceMs = 30_000;
/** The path of the node's public URL, which is usually empty. */
const base = new URL("..", import.meta.url).pathname.slice(0, -1);

/** A path of the node as this browser reaches it. Any other link is unchanged. */
export const nodePath = (link) => (/^\/(?!\/)/.test(link) && !`${link}/`.startsWith(`${base}/`) ? base + link : link);

/** The node could not be asked: that says nothing about what it keeps. */
export class Unanswered extends Error {}

/** A message as a sentence. */
export const sentence = (text) =>
  `${text.charAt(0).toUpperCase()}${text.slice(1)}${/[.!?।؟]\u2069?$/.test(text) ? "" : "."}`;

/** The answer, if it is a good one. A large file may take long, as long as more of it comes. */
export async function ask(place, options = {}) {
  const patience = new AbortController();
  let timer;
  const wait = () => {
    clearTimeout(timer);
    timer = setTimeout(() => patience.abort(), patienceMs);
  };
  wait();
  let answer;
  try {
    answer = await fetch(nodePath(place), { ...options, signal: patience.signal });
  } catch {
    throw new Unanswered(localized("The node is not responding. Check the connection, then try again."));
  }
  if (answer.ok) {
    // What is done without an answer (204) has no body that could be watched.
    if (answer.status === 204) return answer;
    const transform = (part, body) => {
      wait();
      body.enqueue(part);
    };
    return new Response(answer.body?.pipeThrough(new TransformStream({ transform })), answer);
  }
  if (answer.status === 401) {
    throw Object.assign(new Unanswered(localized("Your session has ended. Reload this page to log in.")), { status: 401 });
  }
  throw await failure(answer);
}

/** The error in a response. The API writes English, which a translated page introduces. */
export async function failure(answer) {
  const error = (await answer.json().catch(() => null))?.error;
  const words = [error?.message ?? "the request failed", error?.hint].filter(Boolean).map(sentence).join(" ");
  const isEnglish = (answer.headers.get("content-language") ?? "en") === "en";
  const message = isEnglish && globalThis.catalog ? localized("The request failed: {0}", words) : words;
  return Object.assign(new Error(message), { status: answer.status });
}

/** All of an answer. */
export async function bytes(answer) {
  try {
    return new Uint8Array(await answer.arrayBuffer());
  } catch {
    throw new Unanswered(localized("The node's response was interrupted. Try again."));
  }
}

/** The secret of a log-in link, if this page was opened by one; it leaves the address at once. */
export function linkSecret() {
  const token = new URLSearchParams(location.hash.slice(1)).get("login");
  if (token !== null) history.replaceState(null, "", location.pathname + location.search);
  return token;
}

/**
 * Uses a log-in link up and begins anew as its person; gives words where that fails. Other tabs that
 * wait for somebody to log in go on.
 */
export async function logIn(token, next = "/") {
  try {
    await ask("/console/session", {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify({ token }),
    });
    new BroadcastChannel("log-in").postMessage(null);
    location.replace(location.origin + nodePath(next));
    return null;
  } catch (error) {
    return error.status === 401
      ? localized("This log-in link was already used, is older than ten minutes, or is for another node. Create a new one: cairn link.")
      : error.message;
  }
}
