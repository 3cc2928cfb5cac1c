// The elements of a resource and the tree over them, as docs/reference/proof-format.md has them ("Disclosures").

import { big32, domainDigest, hex, nodeHash, utf8 } from "./wire.js";

const tokens = /"[^"\\]*(?:\\.[^"\\]*)*"|[\w.+-]+|[^\s]/g;

/** The lines of a resource, each value as it was sent: `name[0].given[1]="Ann"`; null for no JSON. */
export function linesOf(content) {
  let text;
  try {
    text = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(content);
    JSON.parse(text);
  } catch {
    return null;
  }
  const parts = text.match(tokens);
  const lines = [];
  let at = 0;
  const read = (path) => {
    const open = parts[at++];
    const close = { "{": "}", "[": "]" }[open];
    if (!close || parts[at] === close) {
      lines.push(`${path}=${open}${close ? parts[at++] : ""}`);
      return;
    }
    for (let number = 0; ; number += 1) {
      if (open === "{") {
        const name = parts[at].slice(1, -1);
        at += 2;
        read(path ? `${path}.${name}` : name);
      } else {
        read(`${path}[${number}]`);
      }
      if (parts[at++] === close) return;
    }
  };
  read("");
  return lines;
}

/** The root of the tree over a resource's lines. */
export async function rootOver(lines, secret) {
  let size = 16;
  while (size < lines.length) size *= 2;
  let level = await Promise.all(Array.from({ length: size }, async (_, number) => {
    const salt = await domainDigest("element-salt", secret, big32(number));
    return number < lines.length ? domainDigest("element", salt, utf8(lines[number])) : salt;
  }));
  level = level.map((hash) => [hex(hash), hash]).sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([, hash]) => hash);
  while (level.length > 1) {
    const below = level;
    level = await Promise.all(Array.from({ length: below.length / 2 }, (_, index) =>
      nodeHash(below[2 * index], below[2 * index + 1])));
  }
  return level[0];
}
