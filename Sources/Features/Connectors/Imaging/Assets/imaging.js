// The image viewer: moves through a series, and applies window, level and zoom in the browser.

import { framesOf, get, load, reportLines, value, windowed } from "./dicom.js";
import { localized } from "./localized.js";

const root = document.getElementById("viewer");
const control = (name) => root.querySelector(`[name=${name}]`);
const [canvas, caption, message] = ["canvas", "output", ".message"].map((name) => root.querySelector(name));
const source = document.createElement("canvas");

/** Level and width in Hounsfield units. */
const presets = { "Soft tissue": [40, 400], Lung: [-600, 1500], Bone: [400, 1800], Brain: [40, 80] };
const labels = {
  Default: localized("Default"), "Full range": localized("Full range"), Custom: localized("Custom"),
  "Soft tissue": localized("Soft tissue"), Lung: localized("Lung"), Bone: localized("Bone"), Brain: localized("Brain"),
};
/** Pictures that stay in memory, and how many ahead of the shown one are fetched. */
const [keptMax, ahead] = [200, 3];

let frames = [];
let pictures = new Map();
let picture = null;
/** `window` is null until the reader changes it; each image then has its own. */
let view = { window: null, zoom: 1, x: 0, y: 0 };

const position = () => Number(control("slice").value);
const currentWindow = () => view.window ?? picture?.window;

function fetched(frame) {
  if (!pictures.has(frame)) {
    const loading = load(frame);
    loading.catch(() => pictures.delete(frame));
    pictures.set(frame, loading);
    if (pictures.size > keptMax) pictures.delete(pictures.keys().next().value);
  }
  return pictures.get(frame);
}

function draw() {
  const ratio = devicePixelRatio;
  [canvas.width, canvas.height] = [canvas.clientWidth * ratio, canvas.clientHeight * ratio];
  const window = picture?.pixels && currentWindow();
  for (const name of ["center", "width"]) {
    if (document.activeElement !== control(name)) control(name).value = window ? Math.round(window[name]) : "";
  }
  for (const name of ["center", "width", "preset"]) control(name).disabled = !window;
  const count = frames.length ? localized("{0} of {1}", position() + 1, frames.length) : "";
  caption.textContent = picture ? `${count} · ${Math.round(view.zoom * 100)}%` : count;
  if (!picture) return;
  if (window) {
    [source.width, source.height] = [picture.width, picture.height];
    source.getContext("2d").putImageData(windowed(picture, window), 0, 0);
  }
  const scale = view.zoom * Math.min(canvas.width / picture.width, canvas.height / (picture.height * picture.aspect));
  const [width, height] = [picture.width * scale, picture.height * picture.aspect * scale];
  const [x, y] = [(canvas.width - width) / 2 + view.x * ratio, (canvas.height - height) / 2 + view.y * ratio];
  canvas.getContext("2d").drawImage(picture.bitmap ?? source, x, y, width, height);
}

let isShowing = false;

/** Shows the chosen frame. While one loads, further choices are skipped, but for the last. */
async function show() {
  if (isShowing) return;
  isShowing = true;
  for (let frame = null; frame !== frames[position()] && frames.length;) {
    frame = frames[position()];
    let [next, words] = [null, ""];
    try {
      if (frame.number) next = await fetched(frame);
      else words = reportLines(frame.set).join("\n") || localized("This instance is not an image.");
    } catch (error) {
      words = localized("This image cannot be shown: {0}.", error.message);
    }
    if (frame !== frames[position()]) continue;
    [picture, message.textContent] = [next, words];
    draw();
  }
  isShowing = false;
  for (const frame of frames.slice(position() + 1, position() + 1 + ahead)) if (frame.number) fetched(frame);
}

async function openSeries() {
  const series = control("series").value;
  const path = `/dicomweb/studies/${root.dataset.study}/series/${series}`;
  [frames, pictures, picture, message.textContent] = [[], new Map(), null, localized("Loading…")];
  reset();
  try {
    const instances = await (await get(`${path}/metadata`, "application/dicom+json")).json();
    if (series !== control("series").value) return;
    frames = framesOf(path, instances);
    const names = value(instances[0], "00080060") === "CT" ? Object.keys(presets) : [];
    control("preset").replaceChildren(...["Default", ...names, "Full range", "Custom"].map((name) => new Option(labels[name], name)));
    control("slice").max = frames.length - 1;
    control("slice").value = frames[0].set["00280008"] ? 0 : Math.floor((frames.length - 1) / 2);
    await show();
  } catch (error) {
    message.textContent = localized("This series cannot be shown: {0}.", error.message);
  }
}

function reset() {
  view = { window: null, zoom: 1, x: 0, y: 0 };
  control("preset").value = "Default";
  draw();
}

function step(by) {
  control("slice").value = position() + by;
  show();
}

function zoom(factor) {
  const next = Math.min(32, Math.max(0.25, view.zoom * factor));
  view = { ...view, zoom: next, x: view.x * next / view.zoom, y: view.y * next / view.zoom };
  draw();
}

function setWindow(center, width, preset = "Custom") {
  view.window = { center, width: Math.max(1, width) };
  control("preset").value = preset;
  draw();
}

control("series").addEventListener("change", openSeries);
control("slice").addEventListener("input", show);
control("in").addEventListener("click", () => zoom(1.25));
control("out").addEventListener("click", () => zoom(0.8));
control("reset").addEventListener("click", reset);
control("preset").addEventListener("change", ({ target: { value: name } }) => {
  if (presets[name]) setWindow(...presets[name], name);
  if (name === "Full range") view.window = picture.range;
  if (name === "Default") view.window = null;
  draw();
});
for (const name of ["center", "width"]) {
  control(name).addEventListener("input", () => {
    const [center, width] = [control("center").valueAsNumber, control("width").valueAsNumber];
    if (Number.isFinite(center + width)) setWindow(center, width);
  });
}

canvas.addEventListener("wheel", (event) => {
  event.preventDefault();
  if (event.ctrlKey) zoom(event.deltaY < 0 ? 1.1 : 1 / 1.1);
  else step(Math.sign(event.deltaY));
}, { passive: false });

document.addEventListener("keydown", (event) => {
  if (event.target.matches("input, select, textarea") || event.ctrlKey || event.metaKey) return;
  const action = {
    ArrowDown: () => step(1), ArrowUp: () => step(-1), "+": () => zoom(1.25), "-": () => zoom(0.8), 0: reset,
  }[event.key];
  if (!action) return;
  event.preventDefault();
  action();
});

const pointers = new Map();
canvas.addEventListener("pointerdown", (event) => {
  canvas.setPointerCapture(event.pointerId);
  pointers.set(event.pointerId, [event.clientX, event.clientY]);
});
for (const name of ["pointerup", "pointercancel"]) canvas.addEventListener(name, (event) => pointers.delete(event.pointerId));
canvas.addEventListener("pointermove", (event) => {
  const before = pointers.get(event.pointerId);
  if (!before || !picture) return;
  const now = [event.clientX, event.clientY];
  const [across, down] = [now[0] - before[0], now[1] - before[1]];
  const other = [...pointers].find(([id]) => id !== event.pointerId)?.[1];
  pointers.set(event.pointerId, now);
  if (other || event.shiftKey || event.buttons === 4 || !picture.pixels) {
    const distance = ([x, y]) => Math.max(1, Math.hypot(x - other[0], y - other[1]));
    [view.x, view.y] = [view.x + across / pointers.size, view.y + down / pointers.size];
    zoom(other ? distance(now) / distance(before) : 1);
  } else {
    const speed = picture.range.width / 1000;
    setWindow(currentWindow().center + down * speed, currentWindow().width + across * speed);
  }
});

new ResizeObserver(draw).observe(canvas);
openSeries();
