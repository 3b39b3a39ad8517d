// Builds and updates elements. Data enters the document only as text nodes.

export const byId = (id) => document.getElementById(id);

export function element(name, content, properties = {}) {
  const created = Object.assign(document.createElement(name), properties);
  created.append(...[content].flat());
  return created;
}

export const span = (className, text) => element("span", text, { className });
export const row = (...cells) => element("tr", cells.map((cell) => element("td", cell)));
export const table = (header, rows) => element("table", [element("tr", header.map((name) => element("th", name))), ...rows]);
export const errorText = (text) => element("p", text, { className: "error", role: "alert" });
export const formatCount = (count) => count.toLocaleString("en");
export const formatTime = (date) => date.toLocaleTimeString("en-GB");

// Changes the present nodes in place, so that they keep the focus, the selection and a click in progress.
export function setChildren(parent, children) {
  const wanted = [...element("div", children).childNodes];
  const present = [...parent.childNodes];
  wanted.forEach((child, index) => index < present.length ? updateNode(present[index], child) : parent.append(child));
  for (const child of present.slice(wanted.length)) child.remove();
}

function updateNode(present, wanted) {
  if (present.nodeName !== wanted.nodeName) {
    present.replaceWith(wanted);
  } else if (present instanceof Text) {
    if (present.data !== wanted.data) present.data = wanted.data;
  } else {
    updateAttributes(present, wanted);
    present.onclick = wanted.onclick;
    setChildren(present, [...wanted.childNodes]);
  }
}

function updateAttributes(present, wanted) {
  for (const name of present.getAttributeNames()) if (!wanted.hasAttribute(name)) present.removeAttribute(name);
  for (const { name, value } of wanted.attributes) if (present.getAttribute(name) !== value) present.setAttribute(name, value);
}

export const setRows = (id, rows) => setChildren(byId(id).tBodies[0], rows);
