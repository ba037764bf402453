// Descriptions of fields, from the cluster's OpenAPI.
import { get } from "../lib/api.js";

const documents = new Map();

function documentOf(group, version) {
  const path = group ? `apis/${group}/${version}` : `api/${version}`;
  if (!documents.has(path)) {
    documents.set(path, get(`/openapi/v3/${path}`).catch((error) => {
      documents.delete(path);
      throw error;
    }));
  }
  return documents.get(path);
}

/** The fields below a path of a kind's object: [{name, type, description}]. */
export async function fieldsAt({ group, version, kind }, path) {
  const { components: { schemas } } = await documentOf(group, version);
  const resolve = (schema) => {
    const reference = schema?.$ref ?? schema?.allOf?.[0]?.$ref;
    return reference ? { ...schemas[reference.split("/").at(-1)], description: schema.description ?? "" } : schema;
  };
  let schema = Object.values(schemas).find((one) => (one["x-kubernetes-group-version-kind"] ?? [])
    .some((named) => named.group === group && named.version === version && named.kind === kind));
  for (const name of path) {
    schema = resolve(schema);
    const inner = resolve(schema?.properties?.[name]) ?? schema?.additionalProperties;
    schema = inner?.type === "array" ? resolve(inner.items) : inner;
  }
  return Object.entries(resolve(schema)?.properties ?? {}).map(([name, property]) => {
    const { type, items, description } = resolve(property);
    return {
      name,
      type: type === "array" ? `list of ${resolve(items)?.type ?? "object"}` : type ?? "object",
      description: description || property.description || "",
    };
  });
}
