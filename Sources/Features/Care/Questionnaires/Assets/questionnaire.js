// Shows the questions that apply while a questionnaire is filled in. The node decides again on saving.

const main = document.getElementById("main");
const comparisons = { "=": (a, b) => a === b, "<": (a, b) => a < b, "<=": (a, b) => a <= b, ">": (a, b) => a > b, ">=": (a, b) => a >= b };

const answers = (names) => names.flatMap((name) => [...document.getElementsByName(name)])
  .filter((input) => !input.closest("[hidden]") && input.value.trim() && (input.checked || !["radio", "checkbox"].includes(input.type)))
  .map((input) => (input.name.endsWith(".other") ? "other" : input.value.trim()));

function holds({ fields, comparison, value, isNumeric }) {
  const given = answers(fields);
  if (comparison === "exists") return given.length > 0 === (value === "true");
  const read = (text) => (isNumeric ? parseFloat(text.replace(",", ".")) : text);
  const any = (sign) => given.some((text) => comparisons[sign](read(text), read(value)));
  return comparison === "!=" ? !any("=") : any(comparison);
}

function update() {
  for (const item of main.querySelectorAll("[data-when]")) {
    const { tests, all, parent } = JSON.parse(item.dataset.when);
    item.hidden = Boolean((parent && !answers(parent).length) || (tests && !tests[all ? "every" : "some"](holds)));
  }
  // A browser has no way to take back the choice of a radio button.
  for (const field of main.querySelectorAll(".item .field:has([type=radio])")) {
    if (field.querySelector("[data-clear]") || (field.querySelector("legend .quiet") && !field.nextElementSibling?.matches(".field"))) continue;
    const button = Object.assign(document.createElement("button"), { type: "button", className: "plain", textContent: "Clear" });
    button.dataset.clear = "";
    field.append(button);
  }
}

/** The counter of the item that the node is drawing once more. */
let added;

main.addEventListener("input", update);
main.addEventListener("click", ({ target }) => {
  if (target.matches("[data-clear]")) {
    for (const input of target.parentElement.querySelectorAll("input")) input.checked = false;
    update();
  }
  if (!target.matches("[data-add]")) return;
  added = target.dataset.add;
  const counter = target.form.elements[added];
  const mark = Object.assign(document.createElement("input"), { type: "hidden", name: "redraw", value: "yes" });
  target.form.append(mark);
  counter.value++;
  target.form.requestSubmit();
  counter.value--;
  mark.remove();
});

new MutationObserver(() => {
  update();
  document.getElementsByName(added)[0]?.previousElementSibling.querySelector("input, select, textarea")?.focus();
  added = undefined;
}).observe(main, { childList: true });
update();
