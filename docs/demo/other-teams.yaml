# The workloads of five other teams. With the shop, they request two thirds of twelve nodes with 4 CPUs each, so that
# rebalancing can free some of the nodes.
apiVersion: v1
kind: Namespace
metadata: {name: analytics}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: reports, namespace: analytics}
spec:
  replicas: 2
  selector:
    matchLabels: {app: reports}
  template:
    metadata:
      labels: {app: reports}
    spec:
      containers:
      - name: reports
        image: registry.example/analytics/reports:1.0
        resources:
          requests: {cpu: 1500m, memory: 8Gi}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: collector, namespace: analytics}
spec:
  replicas: 8
  selector:
    matchLabels: {app: collector}
  template:
    metadata:
      labels: {app: collector}
    spec:
      containers:
      - name: collector
        image: registry.example/analytics/collector:1.0
        resources:
          requests: {cpu: 400m, memory: 2Gi}
---
apiVersion: v1
kind: Namespace
metadata: {name: billing}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: ledger, namespace: billing}
spec:
  replicas: 3
  selector:
    matchLabels: {app: ledger}
  template:
    metadata:
      labels: {app: ledger}
    spec:
      containers:
      - name: ledger
        image: registry.example/billing/ledger:1.0
        resources:
          requests: {cpu: 1, memory: 6Gi}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: invoices, namespace: billing}
spec:
  replicas: 5
  selector:
    matchLabels: {app: invoices}
  template:
    metadata:
      labels: {app: invoices}
    spec:
      containers:
      - name: invoices
        image: registry.example/billing/invoices:1.0
        resources:
          requests: {cpu: 600m, memory: 3Gi}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: ledger, namespace: billing}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: ledger}
---
apiVersion: v1
kind: Namespace
metadata: {name: search}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: index, namespace: search}
spec:
  replicas: 4
  selector:
    matchLabels: {app: index}
  template:
    metadata:
      labels: {app: index}
    spec:
      containers:
      - name: index
        image: registry.example/search/index:1.0
        resources:
          requests: {cpu: 1200m, memory: 10Gi}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: query, namespace: search}
spec:
  replicas: 7
  selector:
    matchLabels: {app: query}
  template:
    metadata:
      labels: {app: query}
    spec:
      containers:
      - name: query
        image: registry.example/search/query:1.0
        resources:
          requests: {cpu: 700m, memory: 3Gi}
---
apiVersion: v1
kind: Namespace
metadata: {name: media}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: encoder, namespace: media}
spec:
  replicas: 4
  selector:
    matchLabels: {app: encoder}
  template:
    metadata:
      labels: {app: encoder}
    spec:
      containers:
      - name: encoder
        image: registry.example/media/encoder:1.0
        resources:
          requests: {cpu: 900m, memory: 4Gi}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: images, namespace: media}
spec:
  replicas: 6
  selector:
    matchLabels: {app: images}
  template:
    metadata:
      labels: {app: images}
    spec:
      containers:
      - name: images
        image: registry.example/media/images:1.0
        resources:
          requests: {cpu: 500m, memory: 2Gi}
---
apiVersion: v1
kind: Namespace
metadata: {name: monitoring}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: metrics, namespace: monitoring}
spec:
  replicas: 2
  selector:
    matchLabels: {app: metrics}
  template:
    metadata:
      labels: {app: metrics}
    spec:
      containers:
      - name: metrics
        image: registry.example/monitoring/metrics:1.0
        resources:
          requests: {cpu: 800m, memory: 8Gi}
