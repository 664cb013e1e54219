// Common tasks that take several steps, on a cluster with CLUSTER_IP.
import { act, check, complete, confirm, start, visitor } from "./browser.mjs";
import { inspect, judge } from "./inspect.mjs";

const browser = await start();
const visit = await visitor(browser, "nodo1.example.com");
const { page, open } = visit;
const [one, two] = ["nodo1.example.com", "nodo2.example.com"];
const panel = page.locator("section#panel");
/** @type {(id: string) => string} */
const resource = (id) => `/manage/resource?id=${id}`;
/** @type {(name: string) => Promise<unknown>} */
const press = (name) => Promise.all([page.waitForEvent("domcontentloaded"), page.getByRole("button", { name, exact: true }).click()]);
/** @type {(name: string) => Promise<unknown>} */
const follow = (name) => Promise.all([page.waitForEvent("domcontentloaded"), page.getByRole("link", { name, exact: true }).first().click()]);

// A mistyped agent leads to suggestions.
await open("/manage/resources?do=create");
await page.fill("[name=id]", "WEB");
await page.fill("[name=agent]", "Dumy");
await press("Next");
await panel.getByRole("alert").getByText("Dumy").waitFor();
await inspect(page, "unknown-agent");
// The other Dummy sleeps for 30 s in a monitor of depth 10, which would hold up all later steps.
await follow("ocf:heartbeat:Dummy");
await complete(page, "create", { group: "SITE" });

// A short name, an address with its prefix length, and a position in the group.
await act(visit, "/manage/resources", "create", { id: "IP", agent: "ipaddr2", o_ip: "172.31.0.101/16", group: "SITE", before: "WEB" });
await act(visit, resource("SITE"), "member-down", {}, "Move down: IP");
await act(visit, resource("SITE"), "member-up", {}, "Move up: IP");

await act(visit, resource("WEB"), "op-add", { o_interval: "45s", o_OCF_CHECK_LEVEL: "10" });
await act(visit, resource("WEB"), "op-update", { o_timeout: "33s" }, "Edit: WEB-monitor-interval-45s");
await act(visit, resource("WEB"), "op-delete", {}, "Delete: WEB-monitor-interval-10s");

// A new constraint has no resource and is not mandatory until the user says so.
await open("/manage/constraints?do=prefer");
check((await page.inputValue("select[name=resource]")) === "", "a resource is preselected");
await complete(page, "prefer", { resource: "SITE", node: two });

// A move against that preference would not last, so the preview offers to keep the group there.
await open("/manage");
await page.getByText(`Virtual IP 172.31.0.101 on ${two}`).waitFor();
await page.getByText("3 of 3 started").waitFor();
await open(`${resource("SITE")}&do=move&resource=SITE&node=${one}`);
check((await panel.locator("button[value=go]").count()) === 0, "a move that would be refused can be applied");
await inspect(page, "moves-back");
await press("Move and keep there");
await complete(page, "move-keep");

// The list has actions for one row and for several.
await act(visit, "/manage/resources", "disable", {});
for (const action of ["Unmanage", "Manage", "Disable", "Enable"]) {
  await open("/manage/resources");
  for (const id of ["CLUSTER_IP", "SITE"]) await page.getByLabel(`Select ${id}`).check();
  await inspect(page, "selection");
  await press(action);
  await complete(page, "selected");
}

// A fence device is tested after its creation, and a wrong password is found without fencing a node.
await act(visit, "/manage/fencing", "device-create", { id: "power", agent: "lab", o_ip: "strip-a", o_password: "wrong", o_pcmk_host_list: [one, two] });
// The cluster's own attempts to start the device must not overlap with the test or the correction.
const device = page.locator("main").locator("li, tr").filter({ hasText: "stonith:fence_lab" });
await device.filter({ hasText: "Clean up" }).getByText("Stopped").waitFor();
await follow("Test connection: power");
await confirm(page);
await panel.getByRole("alert").getByText(/The test of fence device 'power'.*wrong password/).waitFor();
await inspect(page, "device-test-failed");
await act(visit, "/manage/fencing", "device-update", { o_password: "right" });
await device.getByText("Started").waitFor();
await follow("Test connection: power");
await complete(page, "device-test");

// Each kind of notification is set up, and the script receives a test message.
const notifications = "/manage/notifications";
const url = "http://127.0.0.1:9/hush";
const channels = { script: { script: "/run/notify/script" }, chat: { url, untested: true }, webhook: { url, critical: true, untested: true }, mail: { untested: true, recipient: "ana@example.com", sender: "cluster@example.com", server: "smtp://127.0.0.1:9" } };
for (const [kind, fields] of Object.entries(channels)) {
  await act(visit, notifications, `notify-${kind}`, fields);
  await page.locator("main li").getByText(`notify-${kind}`).waitFor();
  check(!(await page.content()).includes("hush"), "the URL of a webhook is shown");
  await inspect(page, "notifications");
  if (kind === "script") await act(visit, notifications, "notify-test");
  await act(visit, notifications, "notify-remove");
}

// Fencing is enabled with the device, and tested on the other node.
await act(visit, "/manage/fencing", "protect");
await act(visit, `/manage/node?id=${two}`, "fence-test");
await page.locator("#told summary").click();
await page.locator("#told").getByText("fencing was confirmed").waitFor();

judge();
check(visit.faults.length === 0, visit.faults.join("\n"));
await browser.close();
