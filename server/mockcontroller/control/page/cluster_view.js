// The panels and actions of one cluster of one mock. Another mock at the same address rejects all of its calls.

import { call, describeError } from "./control_port.js";
import { CostlyPanel } from "./costly_panel.js";
import { byId, element, errorText, formatCount, formatTime, setChildren, setRows } from "./elements.js";
import * as panels from "./panels.js";
import { showRequests } from "./requests.js";

const RECORD_TYPES = ["RegisterControllerRecord", "RegisterBrokerRecord", "FeatureLevelRecord"];

const capitalize = (text) => text[0].toUpperCase() + text.slice(1);

export class ClusterView {
  #closing = new AbortController();
  #reads = new AbortController();
  #onChange;
  #costlyPanels;
  #levelNames;
  #revision;
  #status;
  #faults = [];
  #metadata = {};
  // The paths of the actions in progress, and the last error of each node or fault by its path.
  #pendingPaths = new Set();
  #errors = new Map();

  // Replaces the panels of the previous view, which must be closed. `onChange` is called after each action.
  constructor(instance, number, onChange) {
    this.instance = instance;
    this.number = number;
    this.#onChange = onChange;
    byId("view").replaceChildren(byId("panels").content.cloneNode(true));
    byId("quorum").replaceChildren();
    this.#costlyPanels = {
      metadata: new CostlyPanel(["registrations", "brokers", "features"], () => this.#read(`/state?types=${RECORD_TYPES}`), (state) => {
        this.#metadata = state.metadata;
        this.#showMetadata();
      }),
      topics: new CostlyPanel(["topics"], () => this.#read(`/topics?contains=${encodeURIComponent(readFilter())}`), (list) => {
        showTopics(list, this.#status);
      }),
      upgrade: new CostlyPanel(["upgrade"], () => this.#read("/upgrade"), showUpgrade),
    };
    byId("topic-filter").oninput = () => this.#updateCostlyPanels();
    byId("fault").onsubmit = (event) => {
      event.preventDefault();
      this.#injectFault();
    };
  }

  // Ends the reads in progress, since the mock does not respond.
  abortReads() {
    this.#reads.abort();
    this.#reads = new AbortController();
  }

  // Discards all later responses, since another view takes over the page.
  close() {
    this.#closing.abort();
  }

  // Shows the current state. `cluster` is this cluster's entry in the list, and `timeout` ends the calls.
  async update(cluster, timeout) {
    this.#levelNames ??= (await call("GET", "/metadata-versions", { signal: timeout })).data;
    const [activity, status, faults] = await Promise.all(["/activity", "/status", "/faults"].map((path) => this.#read(path, timeout)));
    this.#closing.signal.throwIfAborted();
    this.#revision = activity.revision;
    this.#status = status;
    this.#faults = faults;
    showAddresses(cluster);
    showRequests(activity, (offset) => this.#read(`/requests/${offset}`));
    setChildren(byId("quorum"), panels.renderQuorum(status));
    this.#showControls();
    this.#showMetadata();
    this.#updateCostlyPanels();
  }

  async #read(path, timeout) {
    const signal = AbortSignal.any([this.#closing.signal, timeout ?? this.#reads.signal]);
    return (await call("GET", `/clusters/${this.number}${path}`, { instance: this.instance, signal })).data;
  }

  #write(method, path, body) {
    return call(method, `/clusters/${this.number}${path}`, { instance: this.instance, body });
  }

  #updateCostlyPanels() {
    const { metadata, topics, upgrade } = this.#costlyPanels;
    metadata.update(this.#revision);
    topics.update(`${this.#revision} ${readFilter()}`);
    upgrade.update(this.#revision);
  }

  #showMetadata() {
    const [controllers, brokers, features] = RECORD_TYPES.map((type) => this.#metadata[type] ?? []);
    const formatLevel = (level) => level in this.#levelNames ? `${level} (${this.#levelNames[level]})` : `${level}`;
    setRows("registrations", controllers.flatMap((controller) => panels.renderController(controller, this.#status, formatLevel)));
    setRows("brokers", brokers.map((broker) => panels.renderBroker(broker, this.#status)));
    byId("broker-count").textContent = brokers.length || "none";
    setRows("features", features.map((feature) => panels.renderFeature(feature, formatLevel)));
  }

  #showControls() {
    setRows("nodes", this.#status.nodes.map((node) => panels.renderNode(node, this.#status, this.#renderNodeControls(node))));
    setRows("faults", this.#faults.map((fault) => panels.renderFault(fault, this.#renderFaultControls(fault))));
  }

  // Each node has all buttons in the same places, so that the second click of a double-click meets no other action.
  #renderNodeControls({ id, actions }) {
    const owner = `/nodes/${id}`;
    const buttons = Object.entries(actions).map(([action, obstacle]) => {
      return this.#renderButton(capitalize(action), { method: "POST", path: `${owner}/${action}`, owner, obstacle });
    });
    return [...buttons, errorText(this.#errors.get(owner) ?? "")];
  }

  #renderFaultControls({ id }) {
    const path = `/faults/${id}`;
    return [this.#renderButton("Remove", { method: "DELETE", path, owner: path }), errorText(this.#errors.get(path) ?? "")];
  }

  #renderButton(text, { method, path, owner, obstacle }) {
    const reason = this.#pendingPaths.has(path) ? "in progress" : obstacle;
    const onclick = (event) => event.detail <= 1 && this.#act(text, method, path, owner);
    return element("button", text, { disabled: Boolean(reason), title: reason ?? "", onclick });
  }

  async #act(name, method, path, owner) {
    this.#errors.delete(owner);
    this.#pendingPaths.add(path);
    this.#showControls();
    try {
      await this.#write(method, path);
    } catch (error) {
      this.#errors.set(owner, `${name} failed at ${formatTime(new Date())}: ${describeError(error)}`);
    }
    this.#pendingPaths.delete(path);
    this.#onChange();
  }

  async #injectFault() {
    const [input, button, message] = ["parameters", "inject", "fault-error"].map(byId);
    message.textContent = "";
    button.disabled = true;
    try {
      await this.#write("POST", "/faults", { api: input.value });
      input.value = "";
    } catch (error) {
      message.textContent = describeError(error);
    }
    button.disabled = false;
    this.#onChange();
  }
}

const readFilter = () => byId("topic-filter").value.trim();

function showAddresses(cluster) {
  const kinds = ["controller", "server"].filter((kind) => cluster[`bootstrap_${kind}`]);
  setChildren(byId("addresses"), kinds.map((kind) => element("div", `--bootstrap-${kind} ${cluster[`bootstrap_${kind}`]}`)));
}

function showTopics({ matching, topics }, status) {
  setRows("topics", topics.map((topic) => panels.renderTopic(topic, status)));
  byId("topic-count").textContent = matching > topics.length ? `first ${topics.length} of ${formatCount(matching)}` : matching || "none";
}

function showUpgrade({ headline, blocked, sections }) {
  Object.assign(byId("verdict"), { textContent: headline, className: blocked ? "bad" : "good" });
  setChildren(byId("upgrade"), sections.flatMap(panels.renderReportSection));
}
