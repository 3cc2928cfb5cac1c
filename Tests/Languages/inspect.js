// The body of a function that crawl.py runs in each page.

const shown = (element) => !element.closest("script, noscript, code, pre, kbd, textarea, #languages, .sample-people");
const nodes = [];
const walker = document.createTreeWalker(document.documentElement, NodeFilter.SHOW_TEXT);
while (walker.nextNode()) if (shown(walker.currentNode.parentElement)) nodes.push(walker.currentNode);
const attributes = ["title", "aria-label", "placeholder", "alt", "data-label"].flatMap((name) =>
  [...document.querySelectorAll(`[${name}]`)].filter(shown).map((one) => one.getAttribute(name)));

/** Whether some character of a match is drawn to the left of the one before it. */
function isReordered(node, match) {
  const boxes = [...match[0]].map((_, offset) => {
    const range = new Range();
    range.setStart(node, match.index + offset);
    range.setEnd(node, match.index + offset + 1);
    return range.getBoundingClientRect();
  }).filter((box) => box.width > 0);
  return boxes.slice(1).some((box, index) => box.top === boxes[index].top && box.left < boxes[index].left);
}

for (const details of document.querySelectorAll("details:not(.menu)")) details.open = true;
const value = /(?:[<>≤≥] ?)?\d[\d.:/–-]*\d?(?<![.:/–-])(?: (?!UTC)[A-Za-zµ°]+)?/g;
return {
  texts: [...new Set([...nodes.map((node) => node.data), ...attributes])],
  reordered: document.dir === "rtl"
    ? nodes.filter((node) => [...node.data.matchAll(value)].some((match) => isReordered(node, match))).map((node) => node.data)
    : [],
  links: [...document.links].filter((one) => one.origin === location.origin).map((one) => one.pathname + one.search),
  // The browser translates these.
  months: ["short", "long"].flatMap((month) =>
    Array.from({ length: 12 }, (_, index) => new Date(2021, index).toLocaleString(document.documentElement.lang, { month }))),
  width: document.documentElement.scrollWidth,
};
