"""Objects in which one number is as large or as small as its type allows. The OpenAPI schema names the numbers."""

import json

import yaml

#: Valid objects of the kinds whose numbers controllers, the scheduler, admission or simulated nodes compute with. Lists
#: have two elements where their numbers are added.
BASES = yaml.safe_load("""
- path: /api/v1/namespaces/default/pods
  kind: Pod
  spec:
    initContainers: [{name: i, image: c, restartPolicy: Always}]
    containers:
    - &container {name: a, image: c, readinessProbe: {tcpSocket: {port: 1}}, startupProbe: {tcpSocket: {port: 1}}}
    - {<<: *container, name: b}
    tolerations: [{key: k, operator: Exists, effect: NoExecute}]
    topologySpreadConstraints:
    - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: DoNotSchedule, labelSelector: {}}
    - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway, labelSelector: {}}
- path: /apis/apps/v1/namespaces/default/deployments
  kind: Deployment
  spec: &workload
    selector: {matchLabels: {app: NAME}}
    template: {metadata: {labels: {app: NAME}}, spec: {containers: [{name: a, image: c}]}}
- {path: /apis/apps/v1/namespaces/default/replicasets, kind: ReplicaSet, spec: *workload}
- {path: /apis/apps/v1/namespaces/default/statefulsets, kind: StatefulSet, spec: *workload}
- {path: /apis/apps/v1/namespaces/default/daemonsets, kind: DaemonSet, spec: *workload}
- path: /apis/batch/v1/namespaces/default/jobs
  kind: Job
  spec: &job {template: {spec: {restartPolicy: Never, containers: [{name: a, image: c}]}}}
- path: /apis/batch/v1/namespaces/default/jobs
  kind: Job
  spec: {<<: *job, completionMode: Indexed, completions: 2}
- path: /apis/batch/v1/namespaces/default/cronjobs
  kind: CronJob
  spec: {schedule: "* * * * *", jobTemplate: {spec: *job}}
- path: /apis/autoscaling/v2/namespaces/default/horizontalpodautoscalers
  kind: HorizontalPodAutoscaler
  spec:
    scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: first}
    maxReplicas: 2
    metrics: [{type: Resource, resource: {name: cpu, target: {type: Utilization, averageUtilization: 50}}}]
    behavior: {scaleUp: {policies: [{type: Percent, value: 1, periodSeconds: 1}]}}
- path: /apis/policy/v1/namespaces/default/poddisruptionbudgets
  kind: PodDisruptionBudget
  spec: {selector: {}}
- {path: /api/v1/namespaces/default/resourcequotas, kind: ResourceQuota, spec: {scopes: [Terminating]}}
- path: /api/v1/namespaces/default/persistentvolumeclaims
  kind: PersistentVolumeClaim
  spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
- path: /api/v1/persistentvolumes
  kind: PersistentVolume
  spec: {accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, hostPath: {path: /a}}
- path: /api/v1/nodes
  kind: Node
  status: {capacity: {cpu: "1", pods: "9"}, conditions: [{type: Ready, status: "True"}]}
- {path: /apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases, kind: Lease, spec: {holderIdentity: a}}
- path: /apis/resource.k8s.io/v1/namespaces/default/resourceclaims
  kind: ResourceClaim
  spec:
    devices:
      requests:
      - {name: a, exactly: {deviceClassName: gpu}}
      - {name: b, exactly: {deviceClassName: gpu}}
- path: /apis/resource.k8s.io/v1/namespaces/default/resourceclaims
  kind: ResourceClaim
  spec:
    devices:
      requests:
      - {name: a, exactly: {deviceClassName: gpu}}
      - {name: b, firstAvailable: [{name: a, deviceClassName: gpu}, {name: b, deviceClassName: gpu}]}
""")
INTEGERS = {"int32": [2**31 - 1, -(2**31)], "int64": [2**63 - 1, -(2**63)]}
NAMED = {
    "Quantity": [str(2**63 - 1), "1e100", f"-{2**63 - 1}"],
    "IntOrString": [2**31 - 1, f"{2**63 - 1}%"],
    "Time": ["9999-12-31T23:59:59Z", "0001-01-01T00:00:01Z"],
    "MicroTime": ["9999-12-31T23:59:59.999999Z", "0001-01-01T00:00:01.000000Z"],
}
#: A device class offers the last one.
RESOURCES = ["cpu", "memory", "storage", "example.com/gpu"]
EACH = "*"


def numbers(schemas, schema, present, path=()):
    """Yields the path of each number with its extreme values. Enters only the lists that `present` has."""
    reference = schema.get("$ref") or schema.get("allOf", [{}])[0].get("$ref")
    if reference:
        name = reference.rsplit("/", 1)[1]
        if values := NAMED.get(name.rsplit(".", 1)[1]):
            yield path, values
        # The numbers of a template are those of a pod.
        elif not name.endswith(("TemplateSpec", "ObjectMeta")):
            yield from numbers(schemas, schemas[name], present, path)
    elif schema.get("type") == "integer":
        yield path, INTEGERS[schema.get("format", "int64")]
    elif schema.get("type") == "array" and present:
        yield from numbers(schemas, schema["items"], present[0], (*path, EACH))
        for index, element in enumerate(present if len(present) > 1 else []):
            yield from numbers(schemas, schema["items"], element, (*path, index))
    elif "Quantity" in str(schema.get("additionalProperties")):
        yield from (((*path, resource), NAMED["Quantity"]) for resource in RESOURCES)
    else:
        for field, inner in schema.get("properties", {}).items():
            yield from numbers(schemas, inner, (present or {}).get(field), (*path, field))


def assign(tree, path, value):
    if path[0] == EACH:
        for element in tree:
            assign(element, path[1:], value)
    elif len(path) == 1:
        tree[path[0]] = value
    elif isinstance(path[0], int):
        assign(tree[path[0]], path[1:], value)
    else:
        assign(tree.setdefault(path[0], {}), path[1:], value)


def variants(plane, base):
    """Yields a description and an object for each extreme value of each number of a kind."""
    parts = base["path"].split("/")
    schemas = plane.get("/openapi/v3" + "/".join(parts[: 3 if parts[1] == "api" else 4]))["components"]["schemas"]
    schema = next(schema for name, schema in schemas.items() if name.endswith("." + base["kind"]))
    tree = {key: value for key, value in base.items() if key != "path"}
    count = 0
    for path, values in numbers(schemas, schema, tree):
        for value in values:
            count += 1
            name = f"extreme-{count}"
            variant = json.loads(json.dumps(tree).replace("NAME", name))
            assign(variant, path, value)
            yield f"{'.'.join(map(str, path))}={value}", {**variant, "metadata": {"name": name}}
