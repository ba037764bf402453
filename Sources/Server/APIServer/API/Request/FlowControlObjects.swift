import FlowControl
import Kubernetes
import Registry
import StoreCore
import Wire

extension APIServer {
    /// Applies the stored flow schemas and priority levels, now and after each change.
    func followFlowControl() {
        guard let flow = limits.flow else { return }
        let types = [FlowcontrolV1.FlowSchema.messageType, FlowcontrolV1.PriorityLevelConfiguration.messageType]
        registry.hub.observe(types) { [weak registry] _ in registry?.apply(to: flow) }
        registry.apply(to: flow)
    }

    /// Divides the server among priority levels by what they have used, until the task is cancelled.
    public func divideSeats() async {
        guard let flow = limits.flow else { return }
        var periods = 0
        while true {
            if periods % Self.periodsOfCounts == 0 { countObjects(for: flow) }
            periods += 1
            do { try await Task.sleep(for: FlowController.period) } catch { return }
            flow.adjust()
        }
    }

    /// Objects are counted once a minute.
    private static let periodsOfCounts = 6

    /// Tells what lists cost.
    func countObjects(for flow: FlowController) {
        let counts = registry.countObjects().filter { $0.count > 0 }.map { found in
            (
                ResourceName(group: found.group, resource: found.resource),
                WorkEstimate.StoredObjects(count: found.count, bytesAverage: found.bytesAverage)
            )
        }
        flow.use(Dictionary(counts) { first, _ in first })
    }
}

extension Registry {
    fileprivate func apply(to flow: FlowController) {
        flow.use(flowSchemas.current.map { FlowSchema($0) }, priorityLevels.current.compactMap { PriorityLevel($0) })
    }
}

extension PriorityLevel {
    /// Nil for a level that is exempt and not named so, or the other way round. Kubernetes ignores these too.
    fileprivate init?(_ object: FlowcontrolV1.PriorityLevelConfiguration) {
        let (name, uid, spec) = (object.metadata.name, object.metadata.uid, object.spec)
        guard (spec.type == "Exempt") == (name == "exempt") else { return nil }
        guard let limited = spec.limited else {
            self.init(
                name: name, uid: uid, limit: .exempt, shares: spec.exempt?.nominalConcurrencyShares ?? 0,
                lendablePercent: spec.exempt?.lendablePercent ?? 0)
            return
        }
        let queuing = limited.limitResponse.queuing.map { queuing in
            Queuing(
                queueCount: queuing.queues, handSize: queuing.handSize, queueLengthMax: queuing.queueLengthLimit)
        }
        self.init(
            name: name, uid: uid, limit: .limited(queuing), shares: limited.nominalConcurrencyShares ?? 0,
            lendablePercent: limited.lendablePercent ?? 0, borrowingPercentMax: limited.borrowingLimitPercent)
    }
}

extension FlowSchema {
    fileprivate convenience init(_ object: FlowcontrolV1.FlowSchema) {
        let spec = object.spec
        self.init(
            name: object.metadata.name, uid: object.metadata.uid, level: spec.priorityLevelConfiguration.name,
            precedence: spec.matchingPrecedence,
            distinguisher: spec.distinguisherMethod.map { $0.type == "ByNamespace" ? .namespace : .user },
            rules: spec.rules.map { rule in
                Rule(
                    subjects: rule.subjects.compactMap { Subject($0) },
                    resources: rule.resourceRules.map { rule in
                        ResourceRule(
                            verbs: rule.verbs, groups: rule.apiGroups, resources: rule.resources,
                            isForCluster: rule.clusterScope, namespaces: rule.namespaces)
                    },
                    paths: rule.nonResourceRules.map { PathRule(verbs: $0.verbs, paths: $0.nonResourceURLs) })
            })
    }
}

extension FlowSchema.Subject {
    fileprivate init?(_ subject: FlowcontrolV1.Subject) {
        switch subject.kind {
        case "User":
            guard let name = subject.user?.name else { return nil }
            self = name == "*" ? .everyone : .user(name)
        case "Group":
            guard let name = subject.group?.name else { return nil }
            self = name == "*" ? .everyone : .group(name)
        case "ServiceAccount":
            guard let account = subject.serviceAccount else { return nil }
            self = .serviceAccount(namespace: account.namespace, name: account.name)
        default: return nil
        }
    }
}
