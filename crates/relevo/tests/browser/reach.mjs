// Accessibility: screen readers, keyboard use, phones, dark mode and Spanish.

import { check, start, visitor } from "./browser.mjs";
import { inspect, judge } from "./inspect.mjs";

const browser = await start();
const views = {
  overview: "/manage",
  resources: "/manage/resources",
  resource: "/manage/resource?id=CLUSTER_IP",
  nodes: "/manage/nodes",
  node: "/manage/node?id=nodo1.example.com",
  daemons: "/manage/daemons",
  constraints: "/manage/constraints",
  fencing: "/manage/fencing",
  events: "/manage/event-log",
  settings: "/manage/settings",
  access: "/manage/access",
  permissions: "/manage/permissions",
  watchdogs: "/manage/watchdogs",
  permit: "/manage/permissions?type=group&name=haclient",
  clusters: "/manage/clusters",
  property: "/manage/settings?do=property&name=no-quorum-policy&value=stop",
  move: "/manage/resource?id=CLUSTER_IP&do=move&resource=CLUSTER_IP",
  create: "/manage/resources?do=create&agent=ocf:heartbeat:IPaddr2&id=NEW",
};
for (const [name, locale] of [["en", "en-US"], ["es", "es-ES"]]) {
  const { page, open, faults } = await visitor(browser, "nodo1.example.com", { locale });
  for (const [view, path] of Object.entries(views)) {
    await open(path);
    await page.getByText(name === "es" ? "En directo" : "Live", { exact: true }).waitFor();
    await inspect(page, `${view}-${name}`, true);
  }
  await open("/manage");
  await page.getByText(name === "es" ? "2 de 2 votos" : "2 of 2 votes").waitFor();
  // A wrong password is reported, and opens no session.
  await page.locator("header button").click();
  await page.fill("[name=username]", "hacluster");
  await page.fill("[name=password]", "wrong");
  await page.press("[name=password]", "Enter");
  await page.getByRole("alert").waitFor();
  await inspect(page, `login-${name}`);
  await open("/manage");
  check(page.url().endsWith("/login"), `a wrong password leads to ${page.url()}`);
  const language = await page.evaluate("document.documentElement.lang");
  check(language === name, `who wants ${name} gets ${language}`);
  check(faults.length === 0, faults.join("\n"));
}
judge();
const { page, open } = await visitor(browser, "nodo1.example.com");
// On a phone, each link of the navigation is high enough for a finger.
const phone = await visitor(browser, "nodo1.example.com", { viewport: { width: 390, height: 844 } });
await phone.open("/manage");
for (const link of await phone.page.locator("header nav a").all()) {
  const { height } = await link.boundingBox();
  check(height >= 44, `a link of the navigation is ${height} px high`);
}
// By keyboard alone: from the address line to the content, and to an action.
await open("/manage/resources");
await page.keyboard.press("Tab");
await page.keyboard.press("Enter");
await page.keyboard.press("Tab");
await page.keyboard.press("Enter");
await page.locator("section#panel").waitFor();
// The first field of the form has the focus.
await page.waitForFunction(() => document.activeElement.getAttribute("name") === "id");
await page.keyboard.press("Escape");
// The other language stays chosen.
await page.getByRole("link", { name: "Español" }).click();
await page.getByRole("heading", { name: "Recursos" }).waitFor();
await open("/manage/nodes");
await page.getByRole("heading", { name: "Nodos" }).waitFor();
// The URLs of earlier releases keep working.
for (const [path, name] of [["rules", "Restricciones"], ["story", "Historial"]]) {
  await open(`/manage/${path}`);
  await page.getByRole("heading", { name }).waitFor();
}
await browser.close();
