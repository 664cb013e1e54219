// The progress view while one node is slow to start. The cluster is stopped, and nodo2 is frozen until this script prints "waiting".

import { check, start, visitor } from "./browser.mjs";
import { inspect, judge } from "./inspect.mjs";

const browser = await start();
const { page, open, faults, root } = await visitor(browser, "nodo1.example.com");
const [one, two] = ["nodo1.example.com", "nodo2.example.com"];
const row = (page, name, text) => page.locator("main li").filter({ hasText: name }).getByText(text).waitFor();

await open("/manage");
await page.locator('a[href*="do=start-all"]').first().click();
await inspect(page, "start-all");
await page.locator("section#panel button[value=go]").click();
await page.waitForURL("**/manage/work?id=*");
const address = page.url();
await row(page, one, "Starting");
await row(page, two, "Waiting");
check((await page.locator("[aria-live=polite]").count()) === 1, "a screen reader hears of it");
await inspect(page, "progress");

// The view survives a reload and navigation, and works in Spanish and without JavaScript.
await page.reload();
await row(page, one, "Starting");
await open("/manage");
await inspect(page, "under-way");
await page.getByRole("link", { name: "View progress" }).click();
check(page.url() === address, "the way back");
const plain = await browser.newContext({
  ignoreHTTPSErrors: true, javaScriptEnabled: false, locale: "es-ES", storageState: await page.context().storageState(),
});
const there = await plain.newPage();
await there.goto(address);
await row(there, one, "Iniciando");
await row(there, two, "En espera");

console.log("waiting");
// Both pages go to the result automatically. Only one shows its message.
await Promise.all([page, there].map((one) => one.waitForURL(`${root}/manage`, { timeout: 60_000 })));
const texts = (await Promise.all([page, there].map((one) => one.locator("#told").textContent()))).join(" ");
check(texts.includes("pcs cluster start --all"), `the command that does the same: ${texts}`);
await inspect(page, "started");
check(faults.length === 0, faults.join("\n"));
judge();
await browser.close();
