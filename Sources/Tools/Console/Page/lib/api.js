// Requests to the cluster, through the console.
import { key } from "./key.js";

/** A refused or failed request, with the message of the server's Status. */
export class ApiError extends Error {
  constructor(code, message, reason = "", details = null) {
    super(message);
    Object.assign(this, { code, reason, details });
  }

  /** Whether the server could not be asked at all. */
  get isLost() {
    return this.code === 0 || this.reason === "NoConnection" || this.reason === "Console" && this.code === 401;
  }
}

/** Sends a request to the console itself or, below /cluster, to the API. Returns the response. */
export async function send(method, path, { body, type, accept = "application/json", signal } = {}) {
  const headers = { "x-martlet-key": key, accept };
  if (body !== undefined) headers["content-type"] = type ?? "application/json";
  let response;
  try {
    response = await fetch(path, {
      method, headers, signal, body: body === undefined || typeof body === "string" ? body : JSON.stringify(body),
    });
  } catch (error) {
    if (error.name === "AbortError") throw error;
    throw new ApiError(0, "martlet console has exited. Start it again, and open the URL that it prints.");
  }
  if (response.ok) return response;
  const text = await response.text();
  throw failure(response.status, text);
}

/** The error in a response's text, which is a Status or anything else. */
export function failure(code, text) {
  try {
    const status = JSON.parse(text);
    // The causes of an invalid object say it without its name and kind.
    const causes = status.reason === "Invalid"
      ? (status.details?.causes ?? []).map(({ field, message }) => `${field}: ${message}`)
      : [];
    if (status.message) return new ApiError(
      status.code ?? code,
      causes.join("; ") || status.message,
      status.reason,
      status.details,
    );
  } catch { /* No JSON: YAML, or the text itself is the message. */ }
  const message = /^message: (.*(?:\n .*)*)/m.exec(text);
  if (message) return new ApiError(
    code,
    message[1].replace(/\n\s*/g, " ").replace(/^(['"])(.*)\1$/, "$2").replaceAll("''", "'"),
  );
  return new ApiError(code, text.slice(0, 1000) || `HTTP ${code}`);
}

/** Sends a request to the API and returns the object in its response. */
export async function ask(method, path, body, options = {}) {
  const response = await send(method, "/cluster" + path, { body, ...options });
  return response.json();
}

export const get = (path, options) => ask("GET", path, undefined, options);
export const create = (path, object) => ask("POST", path, object);
export const merge = (path, patch) => ask("PATCH", path, patch, { type: "application/merge-patch+json" });
export const remove = (path, body = {}) => ask("DELETE", path, body);

/** The path of a resource or object: {group, version, resource, namespace, name, subresource}. */
export function pathOf({ group = "", version = "v1", resource, namespace, name, subresource }) {
  const parts = [group ? "apis" : "api", ...(group ? [group] : []), version];
  if (namespace) parts.push("namespaces", namespace);
  parts.push(resource);
  if (name) parts.push(name);
  if (subresource) parts.push(subresource);
  return "/" + parts.map(encodeURIComponent).join("/");
}
