// Suggestions below a text field, as the combobox pattern of WAI-ARIA. Nothing is chosen for the user.

import { ask } from "./ask.js";
import { locale, localized, localizedPlural } from "./localized.js";

const pauseMs = 80;
const guard = document.querySelector("meta[name=guard]")?.content ?? "";
const make = (tag, properties) => Object.assign(document.createElement(tag), properties);
const codeOf = (term) => (term.code ? [term.terminology, term.code].filter(Boolean).join(" ") : "uncoded");

document.head.append(make("link", { rel: "stylesheet", href: new URL("typeahead.css", import.meta.url) }));

/** Enhances the field that a hidden `NAME.terms` names. Without `NAME.code` it holds a list of codes. */
export function enhance(marker) {
  const name = marker.name.replace(/\.terms$/, "");
  const [input, chosen] = [name, `${name}.code`].map((key) => marker.form.elements.namedItem(key));
  // A review page passes all three on as hidden fields.
  if (input?.type !== "text" || input.role) return;
  const list = make("ul", { id: `${input.id}-list`, role: "listbox", ariaLabel: localized("Suggestions"), hidden: true, tabIndex: -1 });
  const status = make("p", { id: `${input.id}-status`, role: "status", className: "quiet" });
  const box = make("div", { className: "suggestions" });
  box.append(status, list);
  input.after(box);
  Object.assign(input, { role: "combobox", ariaAutoComplete: "list", ariaExpanded: "false", spellcheck: false });
  input.setAttribute("aria-controls", list.id);
  input.setAttribute("aria-describedby", `${input.id}-notes ${status.id}`);
  let [terms, active, turn, timer] = [[], -1, 0, undefined];
  const typed = () => (chosen ? input.value : input.value.split(",").at(-1)).trim();

  function highlight(index) {
    active = index;
    [...list.children].forEach((option, at) => { option.ariaSelected = String(at === index); });
    if (index < 0) return input.removeAttribute("aria-activedescendant");
    input.setAttribute("aria-activedescendant", list.children[index].id);
    list.children[index].scrollIntoView({ block: "nearest" });
  }

  function show(found) {
    terms = found;
    list.replaceChildren(...terms.map((term, at) => {
      const option = make("li", { id: `${list.id}-${at}`, role: "option", onclick: () => choose(term) });
      option.append(term.display, " ", make("span", { className: "quiet", textContent: term.items?.join(", ") ?? codeOf(term) }));
      return option;
    }));
    list.hidden = !terms.length;
    input.ariaExpanded = String(!list.hidden);
    highlight(-1);
  }

  /** Closes the list, and discards answers that are on their way. */
  function close() {
    turn += 1;
    clearTimeout(timer);
    show([]);
  }

  const coding = (term) => (term?.code ? localized("Coded as {0}.", codeOf(term)) : localized("Uncoded text."));

  function choose(term) {
    close();
    if (chosen) {
      input.value = term.display;
      chosen.value = term.code ? `${term.system ?? ""}|${term.code}` : "";
    } else {
      const items = input.value.split(",").slice(0, -1).map((item) => item.trim());
      input.value = `${[...new Set([...items, ...term.items])].join(", ")}, `;
    }
    status.textContent = chosen ? coding(term) : localized("Added {0}.", term.display);
    input.dispatchEvent(new Event("change", { bubbles: true }));
  }

  function describe(found, text) {
    const exact = found.terms.find((term) => term.display.toLowerCase() === text.toLowerCase());
    if (chosen && (exact || document.activeElement !== input)) return coding(exact);
    const named = marker.value === "diagnosis" && text.length > 3 && found.terms.find((term) => term.code === text.toUpperCase());
    if (chosen && named) return `${named.display}. ${coding(named)}`;
    const count = found.terms.length;
    const result = count
      ? (found.corrected ? localizedPlural("{0} similar spelling.", "{0} similar spellings.", count)
        : localizedPlural("{0} suggestion.", "{0} suggestions.", count))
      : localized("No match in {0}.", new Intl.ListFormat(locale, { type: "disjunction" }).format(found.searched) || localized("the short list"));
    return chosen ? `${coding()} ${result}` : result;
  }

  async function search() {
    const [text, mine] = [typed(), ++turn];
    if (text.length < 2) return void (status.textContent = "");
    const body = JSON.stringify({ text: text.slice(0, 500), kind: marker.value, list: !chosen });
    const headers = { "content-type": "application/json", "x-cairn-guard": guard };
    try {
      const found = await (await ask("/api/v1/terms/search", { method: "POST", headers, body })).json();
      if (mine !== turn) return;
      status.textContent = describe(found, text);
      if (document.activeElement === input) show(found.terms);
    } catch (error) {
      if (mine === turn) status.textContent = `No suggestions. ${error.message}`;
    }
  }

  input.addEventListener("input", () => {
    if (chosen) chosen.value = "";
    turn += 1;
    clearTimeout(timer);
    if (typed().length < 2) show([]);
    highlight(-1);
    timer = setTimeout(search, pauseMs);
  });
  input.addEventListener("keydown", (event) => {
    if (event.isComposing) return;
    if (list.hidden) return void (event.key === "ArrowDown" && search());
    if (event.key === "ArrowDown") highlight((active + 1) % terms.length);
    else if (event.key === "ArrowUp") highlight((active > 0 ? active : terms.length) - 1);
    else if (event.key === "Enter" && active >= 0) choose(terms[active]);
    else if (event.key === "Escape") close();
    else return;
    event.preventDefault();
    event.stopPropagation();
  });
  input.addEventListener("blur", () => show([]));
  // Keeps the focus in the field.
  list.addEventListener("mousedown", (event) => event.preventDefault());
  if (chosen?.value) status.textContent = coding({ code: chosen.value.split("|").at(-1) });
  else if (chosen || document.activeElement === input) search();
}
