"use strict";
// Applies live updates. The daemon renders all markup; this script only merges it into the page.

// The daemon sends a heartbeat every 250 ms. After this silence, the page shows that it is no longer live.
const SILENCE_MS = 900;
// After this silence the page reconnects, because a virtual IP may have moved to another node.
const RECONNECT_MS = 3000;
// The state is stale if the cluster has not confirmed it for this long.
const STALE_MS = 5000;
// How long to wait for the next page before requesting it again.
const LEAVING_MS = 20000;
// The pause in typing after which a filter is applied.
const FILTER_MS = 200;

let at = document.body.dataset.at;
const age = document.getElementById("age");

// Updates the old tree with as few changes as possible, which preserves focus, input and open sections.
function morph(old, fresh) {
  if (old.dataset?.keep !== undefined && old.id === fresh.id) return;
  if (old.nodeType !== fresh.nodeType || old.nodeName !== fresh.nodeName) {
    old.replaceWith(fresh);
    return;
  }
  if (old.nodeType !== Node.ELEMENT_NODE) {
    if (old.nodeValue !== fresh.nodeValue) old.nodeValue = fresh.nodeValue;
    return;
  }
  // A selection must not pass to another resource that takes the place of its row.
  if (old.type === "checkbox" && old.value !== fresh.value) old.checked = false;
  for (const { name, value } of fresh.attributes) {
    if (old.getAttribute(name) !== value) old.setAttribute(name, value);
  }
  for (const name of old.getAttributeNames()) {
    if (!fresh.hasAttribute(name) && !(name === "open" && old.nodeName === "DETAILS")) old.removeAttribute(name);
  }
  const wanted = [...fresh.childNodes];
  const there = [...old.childNodes];
  wanted.forEach((node, index) => (there[index] ? morph(there[index], node) : old.append(node)));
  there.slice(wanted.length).forEach((node) => node.remove());
}

let leftAt = -Infinity;

// A second request would abort the first, and the result of a job is shown only once.
function leave(address) {
  if (performance.now() - leftAt < LEAVING_MS) return;
  leftAt = performance.now();
  location.replace(address);
}

function logIn() {
  leave(at === "/manage" ? "/login" : `/login?${new URLSearchParams({ next: at })}`);
}

function show(markup) {
  const fresh = document.createElement("div");
  fresh.id = "live";
  fresh.innerHTML = markup;
  morph(document.getElementById("live"), fresh);
  // When a job has finished, go to its result.
  const result = document.querySelector("[data-go]");
  if (result instanceof HTMLAnchorElement) leave(result.href);
}

let source = null;
let askedAt = 0;
let heardAt = performance.now();
// The age of the state at the last heartbeat.
let ageMs = 0;

function connect() {
  askedAt = performance.now();
  if (source) source.close();
  source = new EventSource("/manage/live?at=" + encodeURIComponent(at));
  source.onmessage = (message) => show(message.data);
  source.addEventListener("beat", (message) => {
    heardAt = performance.now();
    ageMs = Number(message.data);
    // The periodic check alone could be up to 250 ms late.
    setTimeout(showAge, SILENCE_MS + 10);
    showAge();
  });
  source.addEventListener("end", logIn);
  source.onerror = checkSession;
}

// A restarted daemon, or another node at this address, does not know this session.
async function checkSession() {
  try {
    const answer = await fetch("/manage/session", { signal: AbortSignal.timeout(RECONNECT_MS) });
    if (answer.status === 401) logIn();
  } catch {
    // The page already shows that the node is not responding, and retries.
  }
}

function showAge() {
  const silenceMs = performance.now() - heardAt;
  const isSilent = silenceMs > SILENCE_MS;
  const isLive = !isSilent && ageMs <= STALE_MS;
  const time = new Date(Date.now() - silenceMs - ageMs).toLocaleTimeString(document.documentElement.lang);
  const text = isLive ? age.dataset.live : `${isSilent ? age.dataset.silent : age.dataset.stale} ${time}.`;
  // Write only changes, because a screen reader announces every write.
  if (age.textContent !== text) age.textContent = text;
  age.className = "pill " + (isLive ? "ok" : "bad");
  document.body.classList.toggle("old", !isLive);
}

if (age) {
  // A reload should show the view instead of submitting the form again.
  if (["/manage/do", "/manage/permit"].includes(location.pathname)) history.replaceState(null, "", at);
  // Connecting delays the first paint, so a visible page is painted first.
  if (document.hidden) connect();
  else requestAnimationFrame(() => setTimeout(connect));
  setInterval(() => {
    showAge();
    const now = performance.now();
    if (now - heardAt > RECONNECT_MS && now - askedAt > RECONNECT_MS) {
      connect();
      checkSession();
    }
  }, 250);
  // Without a script, the dialog is open but not modal.
  const dialog = document.querySelector("dialog");
  if (dialog.open) {
    dialog.close();
    dialog.showModal();
    dialog.addEventListener("cancel", () => history.replaceState(null, "", at));
    showPositions();
  }
  // Move the focus to the form or the result, so that a screen reader announces it. A stray Enter must not apply a dangerous action.
  const first = dialog.open ? dialog.querySelector(".card :is(input[list], button), label input, label select, form > .acts :is(button:not(.danger), a)") : document.querySelector("#told .notice");
  if (first instanceof HTMLElement) first.focus();
  dialog.querySelector(".outcome:not(:empty)")?.scrollIntoView({ block: "center" });
}

// Offers only the positions in the group that is entered.
function showPositions() {
  const [group, position] = ["input[name=group]", "select[name=before]"].map((selector) => document.querySelector(selector));
  if (!(group instanceof HTMLInputElement && position instanceof HTMLSelectElement)) return;
  for (const members of position.querySelectorAll("optgroup")) members.hidden = members.label !== group.value.trim();
  if (position.querySelector("[hidden] > :checked")) position.value = "";
  position.parentElement.hidden = !position.querySelector("optgroup:not([hidden])");
}
document.querySelector("input[name=group]")?.addEventListener("input", showPositions);

const parameterSearch = document.getElementById("parameter-search");
if (parameterSearch instanceof HTMLInputElement) {
  parameterSearch.addEventListener("input", () => {
    const wanted = parameterSearch.value.toLowerCase();
    for (const label of parameterSearch.parentElement.querySelectorAll("label")) label.hidden = !label.textContent.toLowerCase().includes(wanted);
  });
  // Enter would apply the form.
  parameterSearch.addEventListener("keydown", (event) => event.key === "Enter" && event.preventDefault());
}

/** @param {EventTarget | null} clicked The menu that contains it stays open. */
function closeMenus(clicked) {
  for (const menu of document.querySelectorAll("details.more[open]")) {
    if (!(clicked instanceof Node && menu.contains(clicked))) menu.removeAttribute("open");
  }
}
document.addEventListener("click", ({ target }) => closeMenus(target));
document.addEventListener("keydown", ({ key }) => key === "Escape" && closeMenus(null));

// A filter is part of the view's address, so a new event stream delivers the filtered list.
let filterTimer = 0;
document.addEventListener("input", ({ target }) => {
  const { form } = /** @type {HTMLInputElement} */ (target);
  if (form?.dataset.live === undefined) return;
  clearTimeout(filterTimer);
  filterTimer = window.setTimeout(() => {
    const query = String(new URLSearchParams([...new FormData(form)].filter(([, value]) => value).map((pair) => pair.map(String))));
    at = form.getAttribute("action") + (query && `?${query}`);
    history.replaceState(null, "", at);
    connect();
  }, FILTER_MS);
});

// A second click must not run an action twice.
document.addEventListener("submit", (event) => {
  const form = /** @type {HTMLFormElement} */ (event.target);
  if (form.method !== "post") return;
  if (form.dataset.sent) event.preventDefault();
  form.dataset.sent = "yes";
  form.classList.add("sent");
});
