// Reads frames over DICOMweb, and turns stored pixel values into grey levels.

import { nodePath } from "./ask.js";

/** All values of an attribute in DICOM JSON. */
export const values = (set, tag) => set?.[tag]?.Value ?? [];
/** The first one. */
export const value = (set, tag) => values(set, tag)[0];

export async function get(path, accept) {
  const response = await fetch(nodePath(path), { headers: { accept } });
  if (response.ok) return response;
  const problem = await response.json().catch(() => null);
  throw new Error(problem?.error?.message ?? `the server answered with status ${response.status}`);
}

/** One entry for each frame of a series, and one for each instance that is not an image. */
export function framesOf(seriesPath, instances) {
  return instances.flatMap((set) => {
    const path = `${seriesPath}/instances/${value(set, "00080018")}`;
    const count = set["7FE00010"] ? Math.max(1, value(set, "00280008") ?? 1) : 0;
    if (count === 0) return [{ set, path }];
    return Array.from({ length: count }, (_, index) => ({ set, path, number: index + 1 }));
  });
}

/** The attributes that an enhanced image keeps in a functional group, and others at the top level. */
function ofFrame({ set, number }, group) {
  const groups = [values(set, "52009230")[number - 1], value(set, "52009229")];
  return groups.map((one) => value(one, group)).find((item) => Object.keys(item ?? {}).length) ?? set;
}

/** A frame's picture: `bitmap` if the server has to render it, else `pixels` in modality units. */
export async function load(frame) {
  const { set, path, number } = frame;
  const [height, width, bits] = ["00280010", "00280011", "00280100"].map((tag) => value(set, tag));
  const kind = value(set, "00280004") ?? "";
  const [rescale, voi, measures] = ["00289145", "00289132", "00289110"].map((group) => ofFrame(frame, group));
  const stated = { center: value(voi, "00281050"), width: value(voi, "00281051"), shape: value(voi, "00281056") };
  const hasWindow = stated.center != null && stated.width > 0;
  const hasTable = value(rescale, "00283000") || !hasWindow && value(voi, "00283010");
  const [down, across] = values(measures, "00280030");
  if (!kind.startsWith("MONOCHROME") || ![1, 8, 16, 32].includes(bits) || hasTable) {
    const response = await get(`${path}/frames/${number}/rendered`, "image/png");
    const bitmap = await createImageBitmap(await response.blob());
    return { bitmap, width: bitmap.width, height: bitmap.height, aspect: 1 };
  }
  const buffer = await (await get(`${path}/frames/${number}`, "application/octet-stream")).arrayBuffer();
  const words = new ({ 16: Uint16Array, 32: Uint32Array }[bits] ?? Uint8Array)(buffer);
  const unused = 32 - (value(set, "00280101") ?? bits);
  const isSigned = value(set, "00280103") === 1;
  const slope = value(rescale, "00281053") || 1;
  const intercept = value(rescale, "00281052") ?? 0;
  const pixels = new Float32Array(width * height);
  let [low, high] = [Infinity, -Infinity];
  for (let at = 0; at < pixels.length; at += 1) {
    const word = (bits === 1 ? (words[at >> 3] >> (at & 7)) & 1 : words[at]) << unused;
    pixels[at] = (isSigned ? word >> unused : word >>> unused) * slope + intercept;
    [low, high] = [Math.min(low, pixels[at]), Math.max(high, pixels[at])];
  }
  const range = { center: (low + high) / 2, width: high - low || 1, shape: "LINEAR_EXACT" };
  return {
    pixels, width, height, range, aspect: down / across || 1, isInverted: kind === "MONOCHROME1",
    window: hasWindow ? stated : range,
  };
}

/** Applies a window with its VOI LUT function (PS3.3 C.11.2.1.2 and C.11.2.1.3). */
export function windowed({ pixels, width, height, isInverted }, window) {
  const image = new ImageData(width, height);
  const isSigmoid = window.shape === "SIGMOID";
  const shift = isSigmoid || window.shape === "LINEAR_EXACT" || window.width < 1 ? 0 : 1;
  const gain = 1 / Math.max(window.width - shift, 1e-12);
  for (let at = 0; at < pixels.length; at += 1) {
    const offset = (pixels[at] - window.center + shift / 2) * gain;
    const grey = 255 * (isSigmoid ? 1 / (1 + Math.exp(-4 * offset)) : offset + 0.5);
    image.data[4 * at] = image.data[4 * at + 1] = image.data[4 * at + 2] = isInverted ? 255 - grey : grey;
    image.data[4 * at + 3] = 255;
  }
  return image;
}

/** The content tree of a structured report, as indented lines. */
export function reportLines(item, depth = 0) {
  const meaning = (set, tag) => value(value(set, tag), "00080104");
  const measured = value(item, "0040A300");
  const content = value(item, "0040A160") ?? meaning(item, "0040A168") ?? value(item, "0040A123")?.Alphabetic
    ?? (measured && `${value(measured, "0040A30A")} ${meaning(measured, "004008EA") ?? ""}`);
  const status = ["0040A496", "0040A491", "0040A493"].map((tag) => value(item, tag)).filter(Boolean).join(", ");
  const line = [meaning(item, "0040A043"), content, status.toLowerCase()].filter(Boolean).join(": ");
  const children = values(item, "0040A730").flatMap((child) => reportLines(child, depth + 1));
  return line ? ["  ".repeat(depth) + line, ...children] : children;
}
