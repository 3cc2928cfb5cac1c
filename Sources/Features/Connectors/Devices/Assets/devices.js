// The live chart of a device: one small chart a series, which asks every second for what is new.

import { nodePath } from "./ask.js";
import { locale, localized, timeZone, translatedTerm } from "./localized.js";

const chart = document.getElementById("device-chart");
const status = document.getElementById("device-status");
const points = new Map();
const [HEIGHT, LEFT, TOP, BOTTOM] = [180, 44, 8, 24];
const SPANS = [[localized("5 minutes"), 5], [localized("Hour"), 60], [localized("Day"), 1_440], [localized("All"), Infinity]];
const number = new Intl.NumberFormat("en-GB", { maximumSignificantDigits: 4, useGrouping: locale === "en-GB" });
const moment = (ms) =>
  new Date(ms).toLocaleString(locale, { day: "numeric", month: "short", hour: "2-digit", minute: "2-digit", second: "2-digit", timeZone });
let cursor = 0;
// How many of the newest records the reader wants, and how many the last answer was asked for.
let wanted = 500;
let loaded = 0;

function html(name, className, ...children) {
  const node = Object.assign(document.createElement(name), { className });
  node.append(...children);
  return node;
}

function svg(name, attributes, ...children) {
  const node = document.createElementNS("http://www.w3.org/2000/svg", name);
  for (const [key, value] of Object.entries(attributes)) node.setAttribute(key, value);
  node.append(...children);
  return node;
}

const span = html("select", "", ...SPANS.map(([label, minutes]) => new Option(label, minutes)));
span.setAttribute("aria-label", localized("Time span"));
span.addEventListener("change", draw);
addEventListener("resize", draw);

const notice = html("span", "quiet");
const more = html("button", "plain", localized("Open older records"));
more.type = "button";
more.addEventListener("click", () => { wanted = loaded * 2; });
const older = html("p", "", notice, " ", more);

function figure(all) {
  const last = all.at(-1);
  const start = Math.max(all[0].ms, last.ms - span.value * 60_000);
  const shown = all.filter((point) => point.ms >= start);
  const values = shown.flatMap((point) => [point.min ?? point.value, point.max ?? point.value]);
  const [least, most] = [values.reduce((a, b) => Math.min(a, b)), values.reduce((a, b) => Math.max(a, b))];
  const margin = (most - least) * 0.15 || 1;
  const [low, high] = [least - margin, most + margin];
  const [right, floor] = [chart.clientWidth - 8, HEIGHT - BOTTOM];
  const x = (ms) => right - (right - LEFT) * (last.ms - ms) / (last.ms - start || 1);
  const y = (value) => floor - (floor - TOP) * (Math.min(high, Math.max(low, value)) - low) / (high - low);
  const text = (words, at, height, anchor) => svg("text", { x: at, y: height, "text-anchor": anchor }, words);
  const dot = (point, style) => svg("circle", { class: style, cx: x(point.ms), cy: y(point.value), r: 4 });
  const value = `${number.format(last.value)} ${last.unit === "/100" ? "%" : last.unit ?? ""}`;
  const picture = svg("svg", { role: "img", direction: "ltr", "aria-label": localized("{0}: {1} values, the last {2}", translatedTerm(last.label), shown.length, value) });
  if (last.below !== undefined || last.above !== undefined) {
    const top = y(last.above ?? high);
    picture.append(svg("rect", { class: "allowed", x: LEFT, y: top, width: right - LEFT, height: y(last.below ?? low) - top }));
  }
  picture.append(
    svg("path", { class: "spread", d: shown.filter((p) => "min" in p).map((p) => `M${x(p.ms)} ${y(p.min)}V${y(p.max)}`).join("") }),
    svg("polyline", { class: "line", points: shown.map((p) => `${x(p.ms)},${y(p.value)}`).join(" ") }),
    dot(last, "last"), ...shown.filter((point) => point.alarm).map((point) => dot(point, "alarm")),
    ...[low + margin, high - margin].map((tick) => text(number.format(tick), LEFT - 6, y(tick) + 4, "end")),
    text(moment(start), LEFT, HEIGHT - 6, "start"), text(moment(last.ms), right, HEIGHT - 6, "end"));
  return html("figure", "series",
    html("figcaption", "", html("span", "", translatedTerm(last.label)), html("strong", last.alarm ? "bad" : "", value),
      html("span", "quiet", last.alarm ? localized("alarm") : "min" in last ? localized("mean") : "")),
    picture);
}

function draw() {
  if (!points.size) return;
  if (!span.isConnected) chart.before(span);
  const sorted = [...points.values()].sort((a, b) => a.ms - b.ms);
  for (const old of sorted.splice(0, sorted.length - loaded)) points.delete(old.id);
  const series = new Map();
  for (const point of sorted) {
    const key = `${point.name} ${point.unit}`;
    if (!series.has(key)) series.set(key, []);
    series.get(key).push(point);
  }
  chart.replaceChildren(...[...series.keys()].sort().map((key) => figure(series.get(key))));
}

async function follow() {
  const count = wanted;
  const after = count === loaded ? cursor : 0;
  const answer = await fetch(nodePath(`/api/v1/devices/${chart.dataset.device}/chart?after=${after}&count=${count}`)).catch(() => null);
  if (answer?.status === 401) return location.reload();
  const words = answer?.ok ? "" : localized("The chart is not up to date. Trying again.");
  if (status.textContent !== words) status.textContent = words;
  if (!answer?.ok) return;
  const news = await answer.json();
  if (news.alerts.join(" ") !== chart.dataset.alerts) return location.reload();
  cursor = news.cursor;
  loaded = count;
  // Start anew, so that no line is drawn across records that were left out.
  if (!after || news.truncated) points.clear();
  for (const point of news.points) points.set(point.id, { ...point, ms: Date.parse(point.time) });
  if (news.truncated || points.size > count) {
    notice.textContent = localized("These are only the newest {0} records.", count);
    if (!older.isConnected) chart.after(older);
  } else if (!after) older.remove();
  if (news.points.length) draw();
}

for (;;) {
  if (!document.hidden) await follow().catch(() => {});
  await new Promise((resume) => setTimeout(resume, 1_000));
}
