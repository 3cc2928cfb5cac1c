// Browses a recording. The node downsamples each window to the width of the screen.

import { ask } from "./ask.js";
import { locale, localized } from "./localized.js";

const root = document.querySelector("#signal");
const part = (selector) => root.querySelector(selector);
const named = (name) => part(`[name=${name}]`);
const canvas = part("canvas");
const guard = document.querySelector("meta[name=guard]")?.content ?? "";

const zooms = [1, 2, 5, 10, 30, 60, 300, 1200, 3600, 14400, 43200, 86400];
const ticks = [0.2, 0.5, 1, 2, 5, 10, 30, 60, 120, 300, 600, 1800, 3600, 7200, 21600, 86400];
const [axisPixels, notePixels, channelsAtFirst] = [22, 18, 8];

let recording;
let annotations = [];
/** What is asked for, and what was last drawn. */
const view = { start: 0, duration: 10, channels: [] };
let shown;
let isLoading = false;

async function get(path, query = [], options = {}) {
  const url = `/api/v1/signals/${root.dataset.recording}${path}?${new URLSearchParams(query)}`;
  return (await ask(url, options)).json();
}

function report(error) {
  part("#problem").hidden = !error;
  part("#problem").textContent = error?.message ?? "";
}

/** The recorder's own clock, or the time since the start where that is unknown. */
function moment(seconds) {
  const start = recording.start_local ? Date.parse(`${recording.start_local}Z`) : 0;
  return new Date(Math.round(start + (recording.start_offset + seconds) * 1000));
}
const clock = (seconds, digits = 8) => moment(seconds).toISOString().slice(11, 11 + digits);

function length(seconds) {
  const [size, unit] = seconds >= 3600 ? [3600, "h"] : seconds >= 60 ? [60, "min"] : [1, "s"];
  return `${+(seconds / size).toFixed(1)} ${unit}`;
}

function move(start, duration = view.duration) {
  view.duration = Math.max(Math.min(duration, recording.duration), 0.001);
  const last = Math.max(recording.duration - view.duration, 0);
  view.start = +Math.min(Math.max(start, 0), last).toFixed(6);
  Object.assign(named("start"), { max: last, value: view.start });
  named("previous").disabled = view.start <= 0;
  named("next").disabled = view.start >= last - 1e-6;
  named("out").disabled = view.duration >= Math.min(recording.duration, zooms.at(-1));
  named("in").disabled = view.duration <= zooms[0];
  load();
}

function zoom(isIn) {
  const next = isIn ? zooms.findLast((z) => z < view.duration) : zooms.find((z) => z > view.duration);
  if (next) move(view.start + (view.duration - next) / 2, next);
}

/** One window at a time: what was asked for meanwhile follows, and nothing in between. */
async function load() {
  if (isLoading) return;
  isLoading = true;
  root.ariaBusy = "true";
  const asked = JSON.stringify(view);
  const { start, duration, channels } = view;
  const span = [["start", start], ["duration", duration]];
  const points = Math.max(Math.min(Math.round(canvas.clientWidth * devicePixelRatio), 2000, Math.floor(400_000 / channels.length)), 1);
  const hasRate = channels.includes(recording.ecg_channel);
  try {
    const [data, rate] = await Promise.all([
      channels.length ? get("/window", [...span, ["points", points], ...channels.map((n) => ["channel", n])]) : {},
      hasRate ? get("/heart-rate", span) : null,
    ]);
    shown = { start, duration, span, rate, traces: data.channels ?? [], gaps: data.gaps ?? [] };
    history.replaceState(null, "", `#${new URLSearchParams([...span, ["channels", channels.join("-")]])}`);
    report(null);
    describe();
    draw();
  } catch (error) {
    report(error);
  }
  isLoading = false;
  root.ariaBusy = "false";
  if (asked !== JSON.stringify(view)) load();
}

function describe() {
  const { start, duration, rate, traces } = shown;
  const day = recording.start_local
    ? `${moment(start).toLocaleDateString(locale, { dateStyle: "medium", timeZone: "UTC" })}, ` : "";
  const words = localized("{0} · {1} of {2}", day + clock(start), length(duration), length(recording.duration));
  part("output").textContent = words;
  canvas.ariaLabel = `${traces.map((trace) => trace.label).join(", ")}: ${words}`;
  part("#rate").hidden = !rate;
  if (!rate) return;
  const perMinute = rate.beats_per_minute;
  part("#rate strong").textContent = perMinute ? localized("{0} beats/min", Math.round(perMinute)) : localized("No heart rate");
  part("#rate span").textContent = perMinute
    ? localized("Mean of {0} beats in {1}", rate.beats, rate.channel.label) : localized("Too few clear beats in this window");
  if (named("save")) Object.assign(named("save"), { disabled: !perMinute, textContent: "Save to record" });
}

function draw() {
  if (!shown) return;
  const { start, duration, traces, gaps } = shown;
  const width = canvas.clientWidth;
  const lane = Math.max(Math.min(innerHeight * 0.5 / traces.length, 180), 64);
  const top = axisPixels + (annotations.length ? notePixels * 2 : 0);
  const height = top + (traces.length ? lane * traces.length : 64);
  canvas.width = width * devicePixelRatio;
  canvas.height = height * devicePixelRatio;
  const pen = canvas.getContext("2d");
  pen.scale(devicePixelRatio, devicePixelRatio);
  pen.font = "12px system-ui, sans-serif";
  const style = getComputedStyle(root);
  const use = (name) => { pen.fillStyle = pen.strokeStyle = style.getPropertyValue(`--${name}`); };
  const x = (time) => (time - start) / duration * width;

  use("hover");
  for (const gap of gaps) pen.fillRect(x(gap.start), top, x(gap.end) - x(gap.start), height);
  use("quiet");
  for (const gap of gaps) if (x(gap.end) - x(gap.start) > 60) pen.fillText("No data", x(gap.start) + 8, height - 8);
  const step = ticks.find((tick) => tick / duration * width >= 64) ?? duration;
  const first = start + (step - moment(start).getTime() / 1000 % step) % step;
  for (let time = first; time < start + duration; time += step) {
    use("rule");
    pen.fillRect(x(time), 0, 1, height);
    use("quiet");
    pen.fillText(clock(time, step < 1 ? 10 : step < 60 ? 8 : 5), x(time) + 3, 15);
  }
  const free = [0, 0];
  use("warn");
  for (const { onset, duration: lasts = 0, text } of annotations) {
    if (onset >= start + duration || (onset < start && onset + lasts <= start)) continue;
    const left = Math.max(x(onset), 0);
    if (onset >= start) pen.fillRect(left, top, 0.5, height);
    const row = free.findIndex((end) => end <= left);
    if (row < 0) continue;
    pen.fillText(text, left + 3, axisPixels + 13 + row * notePixels);
    free[row] = left + pen.measureText(text).width + 8;
  }
  traces.forEach((trace, index) => drawTrace(pen, use, x, trace, top + index * lane, lane));
}

function drawTrace(pen, use, x, trace, top, height) {
  const { time = [], value = [], min = value, max = value } = trace;
  const [low, high] = [Math.min(...min), Math.max(...max)];
  const y = (sample) => top + height - 4 - (high > low ? (sample - low) / (high - low) : 0.5) * (height - 28);
  use("rule");
  pen.fillRect(0, top, canvas.clientWidth, 1);
  use("ink");
  pen.lineJoin = "round";
  pen.beginPath();
  let gap = 0;
  time.forEach((at, index) => {
    let isApart = index === 0;
    for (; shown.gaps[gap]?.end <= at + (trace.bucket ?? 1e-6); gap += 1) isApart = true;
    // A falling bucket is drawn from its top.
    const ends = min[index] < min[index - 1] ? [max[index], min[index]] : [min[index], max[index]];
    if (isApart) pen.moveTo(x(at) - 0.5, y(ends[0]));
    for (const end of ends) pen.lineTo(x(at), y(end));
  });
  pen.stroke();
  pen.fillText(trace.label, 4, top + 15);
  use("quiet");
  const round = (sample) => +sample.toPrecision(4);
  const range = time.length ? localized("{0} to {1} {2}", round(low), round(high), trace.unit ?? "") : localized("No samples");
  pen.fillText(range, pen.measureText(trace.label).width + 12, top + 15);
  const beats = trace.number === shown.rate?.channel.number ? shown.rate.beat_times ?? [] : [];
  use("accent");
  if (beats.length * 6 < canvas.clientWidth) for (const beat of beats) pen.fillRect(x(beat) - 1.5, top + 19, 3, 3);
}

function listen() {
  const page = (by) => move(view.start + by * view.duration);
  const acts = { previous: () => page(-1), next: () => page(1), in: () => zoom(true), out: () => zoom(false) };
  for (const [name, act] of Object.entries(acts)) named(name).onclick = act;
  const keys = { ArrowLeft: acts.previous, ArrowRight: acts.next, "+": acts.in, "-": acts.out };
  addEventListener("keydown", (event) => {
    if (event.target.closest("input, select, textarea") || event.ctrlKey || event.metaKey || event.altKey) return;
    keys[event.key]?.();
  });
  named("start").onchange = ({ target }) => move(Math.round(target.value));
  named("annotation").onchange = ({ target }) => target.value && move(target.value - view.duration / 10);
  canvas.onpointerdown = (down) => {
    canvas.setPointerCapture(down.pointerId);
    canvas.onpointerup = (up) => {
      if (Math.abs(down.clientX - up.clientX) > 16) page((down.clientX - up.clientX) / canvas.clientWidth);
    };
  };
  part("#channels").onchange = () => {
    view.channels = [...root.querySelectorAll("#channels :checked")].map((box) => +box.value);
    load();
  };
  named("save")?.addEventListener("click", async ({ target }) => {
    const saved = shown;
    target.disabled = true;
    try {
      await get("/heart-rate", saved.span, { method: "POST", headers: { "x-cairn-guard": guard } });
      if (saved === shown) target.textContent = "Saved";
    } catch (error) {
      target.disabled = false;
      report(error);
    }
  });
  addEventListener("resize", draw);
  matchMedia("(prefers-color-scheme: dark)").addEventListener("change", draw);
}

async function open() {
  recording = await get("");
  const all = recording.channels ?? [];
  const kept = new URLSearchParams(location.hash.slice(1));
  const wanted = kept.get("channels")?.split("-").map(Number);
  view.channels = all.map(({ number }) => number)
    .filter((n) => wanted?.includes(n) ?? (n <= channelsAtFirst || n === recording.ecg_channel));
  for (const { number, label } of all) {
    const box = Object.assign(document.createElement("input"), { type: "checkbox", value: number, checked: view.channels.includes(number) });
    part("#channels").appendChild(document.createElement("label")).append(box, label);
  }
  part("details").hidden = !all.length;
  listen();
  move(+kept.get("start") || 0, +kept.get("duration") || (all.length ? 10 : recording.duration));
  if (!recording.has_annotations) return;
  const found = await get("/annotations");
  annotations = found.annotations ?? [];
  named("annotation").append(...annotations.map(({ onset, text }) => new Option(`${clock(onset)} ${text}`, onset)));
  if (found.more_annotations) named("annotation").append(new Option(localized("Later annotations are not shown"), ""));
  named("annotation").hidden = !annotations.length;
  draw();
}

open().catch((error) => {
  if (!recording) for (const child of root.children) child.hidden = true;
  report(error);
});
