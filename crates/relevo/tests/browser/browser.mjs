// Helpers for the browser tests, which operate the web UI through its controls.

import { chromium } from "playwright-core";
import { inspect, judge } from "./inspect.mjs";

export const PASSWORD = process.env.PASSWORD;
const TIMEOUT_MS = Number(process.env.TIMEOUT_MS ?? 30_000);
// A preview changes with each step of a transition that is under way.
const PREVIEWS_MAX = 6;

export function check(holds, text) {
  if (!holds) throw new Error(text);
}

export async function start() {
  // Without these options, the browser contacts its vendor.
  const args = ["--disable-quic", "--no-first-run", "--disable-background-networking", "--disable-component-update", "--disable-sync"];
  return chromium.launch({ executablePath: process.env.CHROMIUM, args });
}

/**
 * A browser session, logged in at a node.
 * @param {any} browser
 * @param {string} node
 * @param {any} options The user to log in, and the options of the browser's context.
 */
export async function visitor(browser, node, { user = "hacluster", ...options } = {}) {
  const context = await browser.newContext({ ignoreHTTPSErrors: true, viewport: { width: 1280, height: 900 }, locale: "en-US", ...options });
  const page = await context.newPage();
  page.setDefaultTimeout(TIMEOUT_MS);
  const faults = [];
  page.on("pageerror", (error) => faults.push(error.message));
  page.on("console", (message) => message.text().includes("Content Security Policy") && faults.push(message.text()));
  const root = `https://${node}:2224`;
  const open = (path) => page.goto(root + path);
  await open("/manage");
  await page.fill("[name=username]", user);
  await page.fill("[name=password]", PASSWORD);
  await page.press("[name=password]", "Enter");
  await page.locator("#live").waitFor();
  return { page, open, faults, root };
}

// The sessions of the users that web_operations.rs creates, in the language that is the script's first argument.
export async function team(browser, node) {
  const isSpanish = process.argv[2] === "es";
  const visits = [];
  const as = async (user, options = {}) => {
    const visit = await visitor(browser, node, { user, locale: isSpanish ? "es-ES" : "en-US", ...options });
    visits.push(visit);
    return visit;
  };
  return {
    language: process.argv[2],
    say: (english, spanish) => (isSpanish ? spanish : english),
    administrator: (options) => as("hacluster", options),
    writer: (options) => as("ana", options),
    reader: (options) => as("eva", options),
    // Call last.
    async leave() {
      const faults = visits.flatMap((visit) => visit.faults);
      check(faults.length === 0, faults.join("\n"));
      judge();
      await browser.close();
    },
  };
}

// Clicks a control that leads to another page.
export async function click(control) {
  await Promise.all([control.page().waitForEvent("domcontentloaded"), control.click()]);
}

// Presses "Apply", and returns the effects that were confirmed. If the cluster was still reacting to an earlier step during
// the preview, the form returns with a new one. That is accepted only if the new preview really differs.
export async function confirm(page) {
  const panel = page.locator("section#panel");
  const outdated = panel.getByRole("alert").getByText(/^(The cluster has changed since the preview|El clúster ha cambiado desde la vista previa)/);
  const force = panel.locator("[name=force]");
  const shown = async () => (await panel.locator(":scope > *:not(form), .outcome > *").allTextContents()).join("\n");

  const isForced = (await force.count()) > 0 && (await force.isChecked());
  let confirmed = await shown();
  for (let previews = 0; previews < PREVIEWS_MAX; previews++) {
    const effects = await panel.locator(".effects li").allTextContents();
    if (isForced && (await force.count()) > 0) await force.check();
    const posted = page.waitForResponse((response) => response.request().method() === "POST");
    const [answer] = await Promise.all([posted, click(panel.locator("button[value=go]"))]);
    // The first "Apply" after an override shows its effects.
    if (isForced && previews === 0 && answer.status() === 200 && (await panel.getByRole("alert").count()) === 0) {
      confirmed = await shown();
      continue;
    }
    // An action that has started redirects to its progress.
    if (answer.status() !== 200 || (await outdated.count()) === 0) return effects;

    const renewed = (await shown()).replace(`${await outdated.textContent()}\n`, "");
    check(renewed !== confirmed, `an unchanged preview is called outdated: ${renewed}`);
    confirmed = renewed;
  }
  throw new Error(`the preview keeps changing: ${confirmed}`);
}

// Applies the open form, and waits for its success.
export async function apply(page) {
  await confirm(page);
  const refused = page.locator("section#panel [role=alert]");
  await page.locator("#told .notice.ok").or(refused).first().waitFor({ timeout: 10 * TIMEOUT_MS });
  check((await refused.count()) === 0, (await refused.allTextContents()).join());
}

// A page offers no action, and a link to one opens no form.
export async function checkReadOnly({ page, open }, path, query) {
  await open(`${path}${path.includes("?") ? "&" : "?"}${query}`);
  const offered = await page.locator('section#panel, a[href*="do="]').allTextContents();
  check(offered.length === 0, `${path} offers ${offered}`);
}

// Opens the form of an action, fills it in, previews and applies it, and waits for success. Returns the predicted effects.
export async function act({ page, open }, path, action, fields = {}, name) {
  await open(path);
  // Prefer the control without a preselected object.
  const general = name ? page.getByRole("link", { name }) : page.locator(`a[href$="do=${action}"]`);
  const control = ((await general.count()) > 0 ? general : page.locator(`a[href*="do=${action}&"]`)).first();
  await control.waitFor({ state: "attached" });
  if (!(await control.isVisible())) await control.locator("xpath=ancestor::details/summary").click();
  await control.click();
  return complete(page, action, fields);
}

// The same for a form that is open. A list stands for check boxes. The displayed command is printed, so that the test can type it.
export async function complete(page, action, fields = {}) {
  const panel = page.locator("section#panel");
  await panel.waitFor();
  const fill = async () => {
    for (const [name, value] of Object.entries(fields).filter(([name]) => name !== "force")) {
      if (Array.isArray(value)) {
        for (const box of await panel.locator(`[name="${name}[]"]`).all()) await box.setChecked(value.includes(await box.inputValue()));
        continue;
      }
      const field = panel.locator(`[name="${name}"]`);
      if ((await field.count()) === 0 || (await field.getAttribute("type")) === "hidden") continue;
      if (!(await field.isVisible())) await panel.locator("details > summary").first().click();
      const kind = await field.evaluate((element) => element.nodeName);
      if (value === true) await field.check();
      else await (kind === "SELECT" ? field.selectOption(value) : field.fill(value));
    }
  };
  await fill();
  const look = panel.locator("button[value=look]");
  const go = panel.locator("button[value=go]");
  // Without fields the form is its own preview.
  if ((await look.count()) > 0) await inspect(page, `${action}-1-form`);
  // An agent's parameters appear once the agent is chosen.
  for (let turns = 0; turns < 3 && (await look.count()) > 0; turns++) {
    await Promise.all([page.waitForEvent("domcontentloaded"), look.click()]);
    if ((await go.count()) > 0) break;
    await fill();
  }
  const force = panel.locator("[name=force]");
  await go.or(force).first().waitFor().catch(async () => {
    throw new Error(`${action} cannot be applied: ${(await panel.innerText()).replaceAll(/\s+/g, " ")}`);
  });
  if (fields.force) {
    // Some refusals occur only when the action is applied.
    if ((await force.count()) === 0) await go.click();
    await force.check();
  }
  await inspect(page, `${action}-2-preview`);
  const effects = await confirm(page);
  const told = page.locator("#told .notice.ok");
  const refused = page.locator("section#panel [role=alert]");
  await told.or(refused).first().waitFor();
  await inspect(page, "result");
  if ((await told.count()) === 0) throw new Error(`${action} ${JSON.stringify(fields)}: ${await refused.first().textContent()}`);
  const secret = fields.o_password ?? fields.url;
  const command = await told.locator("code").textContent();
  console.log(`command: ${secret ? command.replace("********", secret) : command}`);
  return effects;
}
