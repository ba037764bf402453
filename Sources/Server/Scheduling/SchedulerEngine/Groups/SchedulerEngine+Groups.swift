/// The texts for the pods of a group that is not placed, in Kubernetes' format.
enum GroupText {
    static let waitsForOthers =
        "pod group is unschedulable, waiting for minCount pods from a gang to be scheduled, one or more plugins asked to "
        + "wait and no plugin rejected pod"
    static let waitsForPreemption = "pod group is unschedulable, pod group is waiting for preemption to complete"
}

/// Pods of a group on nodes that they do not have yet, each chosen as if the earlier ones were there.
private struct GroupTrial {
    struct AssumedPod {
        var pod: PodEntry
        var node: Int
        /// The node to which the pod was nominated before.
        var nominatedNode: String?
        /// The pods that must be removed first; nil if there are none.
        var candidate: PreemptionCandidate?
    }

    struct Failure {
        var pod: PodEntry
        var rejection: Rejection
        /// Whether the removal of less important pods helps.
        var canPreempt: Bool
        var isBlockedByPods: Bool
    }

    var assumed: [AssumedPod] = []
    var failures: [Failure] = []
}

// MARK: - Groups and their pods

extension SchedulerEngine {
    /// Adds or replaces a group.
    ///
    /// - Parameters:
    ///   - group: nil if it was deleted. Its pods then wait until it exists again.
    ///   - name: Its namespace and name.
    public mutating func update(group: PodGroupDescription?, named name: PodName, now: Duration) {
        guard configuration.placesGroups else { return }
        release(groups.change(name) { $0.description = group }, now: now)
    }

    /// Adds a new pod to the group that it names, which may be complete then.
    mutating func joinGroup(_ entry: PodEntry, now: Duration) {
        guard let group = entry.description.groupName else { return }
        release(groups.change(group) { $0.members[entry.description.name] = entry }, now: now)
    }

    mutating func leaveGroup(_ entry: PodEntry) {
        guard let group = entry.description.groupName else { return }
        _ = groups.change(group) { $0.members[entry.description.name] = nil }
    }

    /// Lets pods that waited for the rest of their group into the queue.
    private mutating func release(_ entries: [PodEntry], now: Duration) {
        for entry in entries {
            guard case .gated = entry.state, !entry.description.isGated, !entry.description.awaitsClaims else {
                continue
            }
            queue.remove(entry)
            if let priority = groups[of: entry.description]?.description?.priority {
                change(entry) { $0.priority = priority }
            }
            queue.enqueue(entry, now: now)
        }
    }

    /// Whether a pod waits for the rest of its group, or for the group itself.
    func awaitsGroup(_ pod: PodDescription) -> Bool { groups[of: pod].map { !$0.isComplete } ?? false }
}

// MARK: - Decisions

extension SchedulerEngine {
    /// Decides about all waiting pods of a group that is complete.
    mutating func scheduleGroup(of first: PodEntry, now: Duration) -> PodGroupResult {
        guard let name = first.description.groupName, let group = groups[of: first.description],
            let description = group.description
        else { preconditionFailure("a pod without a group") }
        let pods = group.members.values.filter { $0 === first || $0.isQueued }.sorted(by: PodEntry.isTriedBefore)
        for pod in pods {
            queue.remove(pod)
            pod.beginAttempt(now: now)
        }
        func isEnough(_ trial: GroupTrial) -> Bool {
            !trial.assumed.isEmpty && group.placedCount >= description.minCount
        }
        var result = PodGroupResult(group: name, uid: description.uid)
        let unblocked = blockedClasses.map { ($0, $0.mayBeUnblocked) }
        if let key = description.topologyKey { chooseDomain(key, for: pods, of: group, isEnough) }
        var trial = self.trial(pods, preempts: false)
        guard !isEnough(trial) else {
            result.placements = trial.assumed.map { placement(of: $0.pod) }
            // The others may fit beside these, or preempt others as any pod does.
            for failure in trial.failures { schedulePod(failure.pod, &result, now: now) }
            return result
        }
        revert(trial)
        if trial.failures.contains(where: { $0.canPreempt }) {
            let other = self.trial(pods, preempts: true)
            let isPossible = isEnough(other)
            revert(other)
            if isPossible { trial = other }
        }
        // Nothing has changed for the pods that wait.
        _ = table.drainImproved()
        for (podClass, mayBeUnblocked) in unblocked { podClass.mayBeUnblocked = mayBeUnblocked }
        result.rejections = reject(trial, now: now)
        return result
    }

    /// Restricts the pods of a group to the domain in which most of them find a node at once.
    private mutating func chooseDomain(
        _ key: String, for pods: [PodEntry], of group: PodGroups.Group, _ isEnough: (GroupTrial) -> Bool
    ) {
        var best = (domain: NodeDomain(key: key), rank: 0, count: -1)
        for domain in domains(key, of: group) {
            for pod in pods { change(pod) { $0.demand.domain = domain } }
            var trial = self.trial(pods, preempts: false)
            var rank = isEnough(trial) ? 2 : 0
            revert(trial)
            let count = trial.assumed.count
            if rank == 0, best.rank == 0, trial.failures.contains(where: { $0.canPreempt }) {
                trial = self.trial(pods, preempts: true)
                rank = isEnough(trial) ? 1 : 0
                revert(trial)
            }
            if (rank, count) > (best.rank, best.count) { best = (domain, rank, count) }
        }
        for pod in pods { change(pod) { $0.demand.domain = best.domain } }
    }

    /// The domains in which the waiting pods of a group may be: that of the others, or all.
    private func domains(_ key: String, of group: PodGroups.Group) -> [NodeDomain] {
        let taken = Set(
            group.members.values.compactMap(\.nodeName).map { name in
                table.indexByName[name].flatMap { table.nodes[$0]?.description.labels[key] }
            })
        let values = taken.isEmpty ? Set(table.nodes.compactMap { $0?.description.labels[key] }) : []
        if taken.count == 1, let value = taken.first ?? nil { return [NodeDomain(key: key, value: value)] }
        return values.sorted().map { NodeDomain(key: key, value: $0) }
    }

    /// Adds the other pods of groups that lose all of their pods or none.
    func withGroups(_ victims: [PodEntry]) -> [PodEntry] {
        var all = victims
        let known = Set(victims.map(\.number))
        var added: Set<PodName?> = []
        for victim in victims {
            guard let group = groups[of: victim.description], group.description?.isDisruptedWhole == true,
                added.insert(victim.description.groupName).inserted
            else { continue }
            let others = group.members.values.filter { $0.nodeName != nil && !known.contains($0.number) }
            all += others.sorted { $0.number < $1.number }
        }
        return all
    }

    private mutating func schedulePod(_ pod: PodEntry, _ result: inout PodGroupResult, now: Duration) {
        switch schedulePod(pod, now: now) {
        case .bind(let placement): result.placements.append(placement)
        case .reject(let rejection): result.rejections.append(rejection)
        case .idle, .group: break
        }
    }

    /// Puts as many pods on nodes as possible, one after the other.
    ///
    /// - Parameter preempts: Whether less important pods are taken from their nodes.
    private mutating func trial(_ pods: [PodEntry], preempts: Bool) -> GroupTrial {
        var trial = GroupTrial()
        for pod in pods {
            let nominatedNode = pod.nominatedNode
            switch search(for: pod) {
            case .found(let node):
                assume(pod, on: node)
                trial.assumed.append(.init(pod: pod, node: node, nominatedNode: nominatedNode))
            case .nowhere(let cache):
                if preempts, let candidate = self.candidate(for: pod, cache) {
                    for victim in candidate.victims { detach(victim) }
                    assume(pod, on: candidate.node)
                    trial.assumed.append(
                        .init(pod: pod, node: candidate.node, nominatedNode: nominatedNode, candidate: candidate))
                    continue
                }
                let (rejection, candidate) = explanation(of: pod, cache)
                trial.failures.append(
                    .init(
                        pod: pod, rejection: rejection, canPreempt: candidate != nil,
                        isBlockedByPods: cache.isBlockedByPods(table)))
            }
        }
        return trial
    }

    private mutating func candidate(for pod: PodEntry, _ cache: ClassCache) -> PreemptionCandidate? {
        guard preemptionObstacle(pod, cache) == nil else { return nil }
        var reasons = ReasonCounts()
        return preemptionCandidate(for: pod, cache, reasons: &reasons)
    }

    /// Removes the pods from their nodes, and adds those again that were removed for them.
    private mutating func revert(_ trial: GroupTrial) {
        for assumed in trial.assumed.reversed() {
            detach(assumed.pod)
            assumed.pod.assumedNode = nil
            returnDevices(of: assumed.pod)
            for victim in assumed.candidate?.victims ?? [] { add(victim, to: assumed.node) }
        }
        // Only now, since the node may be one that another pod of the group had.
        for assumed in trial.assumed {
            reclassify(assumed.pod)
            nominate(assumed.pod, to: assumed.nominatedNode)
        }
    }

    /// Lets changes of all nodes matter to a pod again.
    private mutating func waitAnywhere(_ pod: PodEntry) {
        if pod.description.demand.domain != nil { change(pod) { $0.demand.domain = nil } }
    }

    /// Returns why each pod waits. If preemption helps, all are nominated to the nodes of the trial.
    private mutating func reject(_ trial: GroupTrial, now: Duration) -> [Rejection] {
        var rejections: [Rejection] = []
        let preempts = trial.assumed.contains { $0.candidate != nil }
        for assumed in trial.assumed {
            let pod = assumed.pod.description
            var rejection = Rejection(
                pod: pod.name, uid: pod.uid,
                message: preempts ? GroupText.waitsForPreemption : GroupText.waitsForOthers,
                schedulerName: pod.schedulerName)
            if preempts {
                if let candidate = assumed.candidate {
                    rejection.preemption = preempt(candidate, for: assumed.pod)
                } else {
                    nominate(assumed.pod, to: table.nodes[assumed.node]?.description.name)
                }
                rejection.nominatedNode = assumed.pod.nominatedNode
            }
            waitAnywhere(assumed.pod)
            assumed.pod.compare(&rejection, now: now)
            addUnschedulable(assumed.pod, isBlockedByPods: false, now: now)
            rejections.append(rejection)
        }
        for var failure in trial.failures {
            waitAnywhere(failure.pod)
            failure.pod.compare(&failure.rejection, now: now)
            addUnschedulable(failure.pod, isBlockedByPods: failure.isBlockedByPods, now: now)
            rejections.append(failure.rejection)
        }
        return rejections
    }
}

extension PodEntry {
    /// Whether it waits in the queue and has no gates.
    fileprivate var isQueued: Bool {
        if case .gated = state { return false }
        return isWaiting
    }

    /// The more important first, then the one that has waited longer.
    fileprivate static func isTriedBefore(_ one: PodEntry, _ other: PodEntry) -> Bool {
        if one.description.priority != other.description.priority {
            return one.description.priority > other.description.priority
        }
        let (since, otherSince) = (one.waitingSince ?? .zero, other.waitingSince ?? .zero)
        return since != otherSince ? since < otherSince : one.number < other.number
    }
}
