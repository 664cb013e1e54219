"use strict";
// Keeps the page as the daemon sees the cluster. The daemon makes the markup; this only puts it into place.

// The daemon says something every quarter of a second. After this silence the page says that it is no longer live.
const SILENCE_MS = 900;
// After this silence it asks anew: the address may have moved to another node.
const RECONNECT_MS = 3000;
// The daemon answers, but the cluster has not told it anything new for so long.
const STALE_MS = 5000;
// Time for the next page to come before it is asked for again.
const LEAVING_MS = 20000;

const at = document.body.dataset.at;
const age = document.getElementById("age");

// Makes the old tree like the new one with as few changes as possible: what somebody has open or is typing stays.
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
  for (const { name, value } of [...fresh.attributes]) {
    if (old.getAttribute(name) !== value) old.setAttribute(name, value);
  }
  for (const { name } of [...old.attributes]) {
    if (!fresh.hasAttribute(name) && !(name === "open" && old.nodeName === "DETAILS")) old.removeAttribute(name);
  }
  const wanted = [...fresh.childNodes];
  const there = [...old.childNodes];
  wanted.forEach((node, index) => (there[index] ? morph(there[index], node) : old.append(node)));
  there.slice(wanted.length).forEach((node) => node.remove());
}

let leftAt = -Infinity;

// A second request would break off the first one, and the result of some work is told only once.
function leave(address) {
  if (performance.now() - leftAt < LEAVING_MS) return;
  leftAt = performance.now();
  location.replace(address);
}

function show(markup) {
  const fresh = document.createElement("div");
  fresh.id = "live";
  fresh.innerHTML = markup;
  morph(document.getElementById("live"), fresh);
  // What took a while has ended: what came of it stands there.
  const result = document.querySelector("[data-go]");
  if (result) leave(result.href);
}

let source = null;
let askedAt = 0;
let heardAt = performance.now();
// Age of the shown state when the daemon last spoke.
let ageMs = 0;

function connect() {
  askedAt = performance.now();
  if (source) source.close();
  source = new EventSource("/manage/live?at=" + encodeURIComponent(at));
  source.onmessage = (message) => show(message.data);
  source.addEventListener("beat", (message) => {
    heardAt = performance.now();
    ageMs = Number(message.data);
    // The regular look alone would come up to a quarter of a second late.
    setTimeout(tellAge, SILENCE_MS + 10);
    tellAge();
  });
  source.addEventListener("end", () => leave("/login"));
  source.onerror = askWhetherLoggedIn;
}

// A daemon that was started anew, or another node at this address, does not know this session.
async function askWhetherLoggedIn() {
  try {
    const answer = await fetch("/manage/session", { signal: AbortSignal.timeout(RECONNECT_MS) });
    if (answer.status === 401) leave("/login");
  } catch {
    // Nobody answers: the page says so already, and asks again.
  }
}

function tellAge() {
  const silenceMs = performance.now() - heardAt;
  const isSilent = silenceMs > SILENCE_MS;
  const isLive = !isSilent && ageMs <= STALE_MS;
  const time = new Date(Date.now() - silenceMs - ageMs).toLocaleTimeString(document.documentElement.lang);
  const text = isLive ? age.dataset.live : `${isSilent ? age.dataset.silent : age.dataset.stale} ${time}.`;
  // Written only when it changes: a screen reader says every change.
  if (age.textContent !== text) age.textContent = text;
  age.className = "pill " + (isLive ? "ok" : "bad");
  document.body.classList.toggle("old", !isLive);
}

if (age) {
  // The result of a form has an address of its own; a reload should show the view, not send the form again.
  if (["/manage/do", "/manage/permit"].includes(location.pathname)) history.replaceState(null, "", at);
  // A new connection keeps the browser busy: the page is painted first, if somebody can see it.
  if (document.hidden) connect();
  else requestAnimationFrame(() => setTimeout(connect));
  setInterval(() => {
    tellAge();
    const now = performance.now();
    if (now - heardAt > RECONNECT_MS && now - askedAt > RECONNECT_MS) {
      connect();
      askWhetherLoggedIn();
    }
  }, 250);
  // On a phone the row of views is longer than the screen.
  const here = document.querySelector("nav [aria-current]");
  if (here) here.parentElement.scrollLeft = here.offsetLeft - here.parentElement.clientWidth / 2;
  // What was asked for is where one looks next; a screen reader says it.
  const panel = document.querySelector("section#panel");
  if (panel) panel.querySelector("label input, label select, button")?.focus();
  else document.querySelector("#told .notice")?.focus();
}

// Some things take a while; a second press would do them twice.
document.addEventListener("submit", (event) => {
  const form = event.target;
  if (form.dataset.sent) event.preventDefault();
  form.dataset.sent = "yes";
  form.classList.add("sent");
});
