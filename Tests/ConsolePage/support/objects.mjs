// Kubernetes objects for tests.

export const container = (requests, fields = {}) => ({ resources: { requests }, ...fields });

/** @param owner the controller, as "Kind/name" */
export function metadataOf(name, { namespace = "shop", owner, ...fields } = {}) {
  const [kind, ownerName] = owner?.split("/") ?? [];
  const ownerReferences = owner && [{ kind, name: ownerName, controller: true }];
  return { name, namespace, ownerReferences, ...fields };
}

export function pod(name, { node = "a", cpu = "500m", status = {}, ...metadata } = {}) {
  return {
    metadata: metadataOf(name, metadata),
    spec: { nodeName: node || undefined, containers: [container({ cpu })] },
    status: { phase: node ? "Running" : "Pending", ...status },
  };
}

export function node(name, { labels, spec = {}, status = {} } = {}) {
  return {
    metadata: { name, labels },
    spec,
    status: {
      allocatable: { cpu: "4", memory: "8Gi", pods: "110" },
      conditions: [{ type: "Ready", status: "True" }],
      ...status,
    },
  };
}
