// The list of requests. An item loads the request's fields when it is opened.

import { describeError } from "./control_port.js";
import { byId, element, errorText, formatCount, row, setChildren, span, table } from "./elements.js";

const MAX_FIELDS = 1000;

const timeFormat = new Intl.DateTimeFormat("en-GB", { hour: "2-digit", minute: "2-digit", second: "2-digit", fractionalSecondDigits: 3 });

function renderOutcome({ errors, duration_ms }) {
  if (!errors) return span("outcome warning", duration_ms === null ? "pending" : "no response");
  const codes = Object.entries(errors).map(([name, code]) => `${name} (${code})`);
  return codes.length ? span("outcome bad", codes.join(", ")) : span("outcome good", "NONE (0)");
}

const renderSummary = (request) => [
  span("muted", timeFormat.format(request.time * 1000)),
  span("api", `${request.api} v${request.version}`),
  span("duration", request.duration_ms === null ? "" : `${request.duration_ms.toFixed(1)} ms`),
  renderOutcome(request),
  span("muted", `${(request.client_id ?? "").slice(0, 200)} → ${request.node}`),
  ...request.fault ? [element("span", "fault", { className: "badge warning", title: request.fault })] : [],
].flatMap((column) => [column, " "]);

function renderFields({ rows }) {
  const fields = rows.filter((field) => field.length);
  const omitted = fields.length > MAX_FIELDS ? ` ${formatCount(fields.length - MAX_FIELDS)} more fields are not shown.` : "";
  const renderField = (field) => row(field.offset, span("bytes", field.raw), field.path || field.name, `${JSON.stringify(field.value)} ${field.note}`);
  return [
    table(["offset", "bytes", "field", "value"], fields.slice(0, MAX_FIELDS).map(renderField)),
    span("muted", `The bytes are encoded again from the header and body that the mock has decoded.${omitted}`),
  ];
}

function createItem(id, explain) {
  const content = element("div", []);
  const details = element("details", [element("summary", []), content]);
  details.ontoggle = async () => {
    if (!details.open || content.querySelector("table")) return;
    try {
      setChildren(content, renderFields(await explain()));
    } catch (error) {
      setChildren(content, errorText(describeError(error)));
    }
  };
  return element("li", details, { id });
}

// `explain` loads the fields of the request at an offset.
export function showRequests({ requests, evicted_requests: evicted }, explain) {
  const list = byId("requests");
  // Offsets restart when the history is cleared, so the time is part of the key.
  const current = new Map(requests.map((request) => [`request-${request.offset}-${request.time}`, request]));
  for (const item of [...list.children]) if (!current.has(item.id) && !item.firstChild.open) item.remove();
  for (const [id, request] of current) {
    if (!byId(id)) list.prepend(createItem(id, () => explain(request.offset)));
    setChildren(byId(id).querySelector("summary"), renderSummary(request));
  }
  const total = (requests.at(-1)?.offset ?? -1) + 1;
  byId("history").textContent = (total > requests.length ? `newest ${requests.length} of ${formatCount(total)}` : total || "none yet")
    + (evicted ? `; ${formatCount(evicted)} evicted (--max-request-history)` : "");
}
