// The graph, filters, timeline, constraint editor, configuration history and logs, on a cluster whose first node has failed, been
// fenced and rejoined. The argument is the downtime of CLUSTER_IP as `relevo events --summary` prints it.

import { act, check, confirm, start, visitor } from "./browser.mjs";
import { inspect, judge } from "./inspect.mjs";

/** @type {string} */
const downtime = process.argv[2];
const browser = await start();
const visit = await visitor(browser, "nodo2.example.com");
const { page, open, root } = visit;
const main = page.locator("main");
/** @type {(text: string | RegExp) => Promise<void>} */
const sees = (text) => main.getByText(text).first().waitFor();
/** @type {(name: string | RegExp) => Promise<void>} */
const follow = (name) => main.getByRole("link", { name }).first().click();

// The overview frames the members of a group.
await main.locator("li.group").filter({ hasText: "SITE" }).getByRole("link", { name: "DATA" }).waitFor();

// It also has a line for the recent incident.
await page.locator("#incidents").getByText("Earlier incident").first().waitFor();

// The timeline has the figures of the command line, and a failover opens into its phases.
await open("/manage/timeline?show=hour");
const row = main.getByRole("row").filter({ has: page.getByRole("link", { name: "CLUSTER_IP", exact: true }) });
const shown = await row.locator("[data-label=Downtime]").textContent();
check(shown === downtime, `the timeline shows ${shown} of downtime, the command ${downtime}`);
await row.getByRole("img", { name: "Ran on nodo1.example.com and nodo2.example.com" }).waitFor();
await sees("before the first entry of the event log");
await inspect(page, "timeline", true);
await main.getByRole("group", { name: "Fencing" }).getByRole("link").first().click();
await page.getByRole("heading", { name: "Failover: Node nodo1.example.com was lost" }).waitFor();
for (const phase of ["detection", "fencing", "start"]) await main.locator(`rect.${phase}`).first().waitFor();
await inspect(page, "failover");

// Filters apply while the user types, and survive a reload.
await open("/manage/event-log");
await page.selectOption("[name=show]", "error");
await page.waitForFunction(() => [...document.querySelectorAll(".events .pill")].every((pill) => pill.textContent === "Error"));
await sees("nodo1.example.com was lost");
await open("/manage/resources");
await page.getByRole("searchbox").pressSequentially("172.31");
await sees(/^1 of \d$/);
check(await page.evaluate("document.activeElement.name === 'q'"), "the search field loses the focus");
await page.reload();
check((await main.locator("tbody tr").allTextContents()).join().startsWith("CLUSTER_IP"), "a reload loses the filter");

// In the graph, colours follow the state, and boxes and labels are links that the keyboard reaches.
await open("/manage/graph");
await main.locator("a.box.ok").filter({ hasText: "WEB" }).waitFor();
await inspect(page, "graph", true);
const other = await visitor(browser, "nodo1.example.com");
await act(other, "/manage/resource?id=WEB", "disable");
await main.locator("a.box.quiet").filter({ hasText: "WEB" }).waitFor();
await main.locator("a.box").filter({ hasText: "WEB" }).press("Enter");
await page.waitForURL(`${root}/manage/resource?id=WEB`);
await main.locator("a.box.focus").filter({ hasText: "WEB" }).waitFor();
await main.locator("a.label.order").first().click();
await sees("Start CLUSTER_IP, then start SITE.");
await inspect(page, "constraint");

// A constraint is edited in place.
const constraint = page.url().slice(root.length);
await act(visit, constraint, "constraint-update", { o_kind: "Optional" });
await sees("pcs constraint update order-CLUSTER_IP-SITE-mandatory kind=Optional");
await sees("If both happen at the same time");

// The history names both changes. Restoring the checkpoint before them has a preview, and undoes them.
await open("/manage/checkpoints");
await main.getByRole("row").filter({ hasText: "kind=Optional" }).filter({ hasText: "hacluster" }).waitFor();
await inspect(page, "checkpoints");
await main.getByRole("row").filter({ hasText: "WEB: target-role=Stopped" }).getByRole("link", { name: "Diff" }).click();
await main.locator("ins").getByText('name="target-role" value="Stopped"').waitFor();
await inspect(page, "diff");
await follow(/^Restore/);
await page.locator(".effects").getByText(/^WEB starts on/).waitFor();
await inspect(page, "restore");
// A change after the preview makes it obsolete.
await act(other, "/manage/settings", "property", { name: "batch-limit", value: "9" });
await page.click("button[value=go]");
await sees("The configuration was changed in the meantime");
await page.locator(".effects").getByText("batch-limit=9").waitFor();
await confirm(page);
console.log(`command: ${await page.locator("#told .notice.ok code").textContent()}`);
await open(constraint);
await sees("Start CLUSTER_IP, then start SITE.");
await open("/manage/settings?q=batch-limit");
check((await main.locator("mark").count()) === 0, "the restore keeps a later property");

// The log of the other node stays in place after the first live update.
await open("/manage/nodes");
await follow("Log: nodo1.example.com");
await page.getByText("Live", { exact: true }).waitFor();
await main.locator("pre").getByText(/nodo1\S* pacemaker/).first().waitFor();
await inspect(page, "log");
await page.selectOption("[name=show]", "pcsd");
await page.getByRole("searchbox").fill("login");
await page.keyboard.press("Enter");
await sees("Successful login by 'hacluster'");

const spanish = await visitor(browser, "nodo2.example.com", { locale: "es-ES" });
for (const view of ["timeline", "checkpoints", "graph", "incidents", "notifications"]) {
  await spanish.open(`/manage/${view}`);
  await inspect(spanish.page, `${view}-es`);
}
judge();
check(visit.faults.length === 0, visit.faults.join("\n"));
await browser.close();
