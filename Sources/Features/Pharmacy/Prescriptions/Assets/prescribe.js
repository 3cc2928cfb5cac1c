// Signs a form's prescriptions with a key of this browser. Without one, the node signs for its user.
import { kept, privateKey } from "./browserkey.js";
import { own, stampedBy } from "./stamp.js";
import { hex, unhex } from "./wire.js";

async function sign(form) {
  const id = (await kept().catch(() => [])).find((id) => own.keys.split(" ").includes(id));
  if (!id) return;
  const key = { id, key: await privateKey(id) };
  for (const { name, value } of form.querySelectorAll("[name$=intent]")) {
    form.elements[name.replace(/intent$/, "stamp")].value = hex(await stampedBy(key, unhex(value)));
  }
}

// Captures, so that it runs before forms.js sends the form.
document.addEventListener("submit", async (event) => {
  const form = event.target;
  if (!form.querySelector("[name$=intent]") || form.dataset.signed) return;
  event.preventDefault();
  event.stopImmediatePropagation();
  await sign(form);
  form.dataset.signed = "yes";
  // A form ignores a submission while it is still dispatching one.
  setTimeout(() => form.requestSubmit());
}, true);
