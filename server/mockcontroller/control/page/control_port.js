// Calls the control port.

const INSTANCE_HEADER = "Mock-Instance";

// The mock has responded with an error. Any other error of a call means that it has not responded.
export class Rejection extends Error {
  constructor(status, message) {
    super(message);
    this.status = status;
  }
}

// The token is read for each call, since it may be appended in an open tab. It may contain "+" and "&".
function readToken() {
  return new URLSearchParams(location.hash.slice(1).replace(/[+&]/g, encodeURIComponent)).get("token");
}

// Returns the response's JSON, and the id of the mock that sent it. With `instance`, any other mock rejects the call.
export async function call(method, path, { body, instance, signal } = {}) {
  const headers = {};
  const token = readToken();
  if (token) headers.Authorization = `Bearer ${token}`;
  if (instance) headers[INSTANCE_HEADER] = instance;
  if (body) headers["Content-Type"] = "application/json";
  const response = await fetch(path, { method, headers, signal, body: body && JSON.stringify(body), cache: "no-store" });
  const data = response.status === 204 ? null : await response.json();
  if (!response.ok) throw new Rejection(response.status, data.error);
  return { data, instance: response.headers.get(INSTANCE_HEADER) };
}

export const describeError = (error) => error instanceof Rejection ? error.message : "The mock did not respond.";
