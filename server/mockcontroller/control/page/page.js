// The live page. It polls the mock for as long as it is open, and says so whenever its data is not current.
// The page never turns to another cluster or mock by itself, since a click that was meant for the old one could hit it.

import { ClusterView } from "./cluster_view.js";
import { Rejection, call, describeError } from "./control_port.js";
import { byId, element, formatTime, setChildren } from "./elements.js";

const POLL_MS = 500;
const TIMEOUT_MS = 3000;
const UNAUTHORIZED = 401;

// The mock that sent the last list of clusters, the view of the selected cluster, and when that was last current.
let listedInstance = null;
let view = null;
let updateTime = null;
let isCreating = false;
let wakeUp = () => {};
let isPollDue = false;

function pollSoon() {
  isPollDue = true;
  wakeUp();
}

function select(instance, number) {
  view?.close();
  view = new ClusterView(instance, number, pollSoon);
  updateTime = null;
  byId("view").disabled = true;
  // The address keeps the selection for a reload.
  history.replaceState(null, "", `?cluster=${number}${location.hash}`);
  pollSoon();
}

// `offer` is a cluster of the listed mock that the notice offers to show instead.
function showNotice(text, offer) {
  const age = updateTime ? ` The data below is from ${formatTime(updateTime)}. ` : " ";
  const instance = listedInstance;
  const button = offer && element("button", `Show cluster ${offer.id}`, { onclick: () => select(instance, offer.id) });
  setChildren(byId("notice"), [text + age, button ?? ""]);
  byId("view").disabled = true;
  byId("view").hidden = !updateTime;
  view?.abortReads();
}

function showClusters(clusters, selected) {
  const options = clusters.map(({ id, cluster_id }) => element("option", `${id}: ${cluster_id}`, { value: id }));
  const placeholder = element("option", clusters.length ? "select a cluster" : "none", { value: "", disabled: true });
  setChildren(byId("clusters"), selected ? options : [placeholder, ...options]);
  const value = String(selected?.id ?? "");
  // Setting the same value again would reset the highlighted entry of an open list.
  if (byId("clusters").value !== value) byId("clusters").value = value;
}

function enableHeader(isEnabled) {
  byId("clusters").disabled = !isEnabled;
  byId("create").disabled = !isEnabled || isCreating;
}

function selectFirstView(clusters) {
  const number = Number(new URLSearchParams(location.search).get("cluster")) || clusters.at(-1)?.id;
  if (number) select(listedInstance, number);
}

function describeAbsence() {
  if (!view) return "The mock has no cluster yet.";
  if (view.instance !== listedInstance) return "The mock has ended, and another one now runs at this address.";
  return updateTime ? `Cluster ${view.number} has ended.` : `The mock has no cluster ${view.number}.`;
}

function describeFailure(error) {
  if (!(error instanceof Rejection)) return "The mock does not respond, and may have ended. The page keeps trying.";
  if (error.status === UNAUTHORIZED) return "The mock needs its --control-token. End this page's address with #token=TOKEN.";
  return `The mock responds with an error: ${error.message}. The page keeps trying.`;
}

async function pollOnce() {
  const timeout = AbortSignal.timeout(TIMEOUT_MS);
  const { data: clusters, instance } = await call("GET", "/clusters", { signal: timeout });
  listedInstance = instance;
  if (!view) selectFirstView(clusters);
  const cluster = view?.instance === instance ? clusters.find(({ id }) => id === view.number) : undefined;
  showClusters(clusters, cluster);
  enableHeader(true);
  if (!cluster) return showNotice(describeAbsence(), clusters.at(-1));

  const polledView = view;
  try {
    await polledView.update(cluster, timeout);
  } catch (error) {
    if (view === polledView) showNotice(describeFailure(error));
    return;
  }
  updateTime = new Date();
  byId("notice").replaceChildren();
  Object.assign(byId("view"), { disabled: false, hidden: false, ariaBusy: false });
}

async function waitForNextPoll() {
  if (!isPollDue) {
    await new Promise((resolve) => {
      wakeUp = resolve;
      setTimeout(resolve, POLL_MS);
    });
  }
  isPollDue = false;
  if (document.hidden) {
    // A hidden page does not poll, so its data is not current when it is shown again.
    byId("view").ariaBusy = true;
    await new Promise((resolve) => document.addEventListener("visibilitychange", resolve, { once: true }));
  }
}

async function createCluster() {
  isCreating = true;
  byId("create").disabled = true;
  byId("create-error").textContent = "";
  try {
    const { data: cluster, instance } = await call("POST", "/clusters", { body: {}, instance: listedInstance });
    select(instance, cluster.id);
  } catch (error) {
    byId("create-error").textContent = describeError(error);
  }
  isCreating = false;
}

byId("clusters").onchange = (event) => select(listedInstance, Number(event.target.value));
byId("create").onclick = (event) => event.detail <= 1 && createCluster();

while (true) {
  try {
    await pollOnce();
  } catch (error) {
    enableHeader(false);
    showNotice(describeFailure(error));
  }
  await waitForNextPoll();
}
