// The tabs pattern of WAI-ARIA. A reload keeps the tab, and a query parameter with a tab's name opens it.

const tabs = [...document.querySelectorAll("[role=tab]")];
const memory = `tab ${location.pathname}`;

export function showTab(id) {
  if (!tabs.some((tab) => tab.id === id)) return;
  for (const tab of tabs) {
    Object.assign(tab, { ariaSelected: tab.id === id, tabIndex: tab.id === id ? 0 : -1 });
    document.getElementById(tab.getAttribute("aria-controls")).hidden = tab.id !== id;
  }
  sessionStorage.setItem(memory, id);
}

tabs.forEach((tab, at) => {
  tab.addEventListener("click", () => showTab(tab.id));
  tab.addEventListener("keydown", (event) => {
    const step = { ArrowLeft: -1, ArrowRight: 1 }[event.key] * (document.dir === "rtl" ? -1 : 1);
    if (!step) return;
    event.stopPropagation();
    const next = tabs.at((at + step) % tabs.length);
    showTab(next.id);
    next.focus();
  });
});
const named = tabs.find((tab) => new URLSearchParams(location.search).has(tab.id.replace("tab-", "")));
showTab(performance.getEntriesByType("navigation")[0]?.type === "navigate" ? (named ?? tabs[0])?.id : sessionStorage.getItem(memory));
