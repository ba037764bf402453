import APIClient
import Kubernetes
import Wire

/// What to do with an object, according to the graph.
enum Verdict: Hashable, Sendable {
    case leave
    /// Check with the server whether these owners exist.
    case lookUp([OwnerAddress])
    /// Delete the object: all its owners are gone, or wait for its deletion.
    case delete(DeleteOptions.Propagation)
    /// Remove the references to these owners, by uid. They are gone or wait for the object; others still exist.
    case forget([String])
    /// Remove the finalizer: no dependent blocks the deletion any more.
    case release
    /// Check this dependent, which blocks the deletion.
    case examine(String)
}

extension OwnerGraph {
    /// Decides what to do with the object of a uid.
    ///
    /// - Parameters:
    ///   - existing: Owners that the server has confirmed to exist.
    ///   - doomed: The uid of an owner to regard as deleted in the foreground.
    func evaluate(
        _ uid: String, existing: Set<OwnerAddress> = [], missing: Set<OwnerAddress> = [], doomed: String? = nil
    ) -> Verdict {
        guard let node = node(uid), !claimed.contains(uid) else { return .leave }
        if node.isDeletedInForeground { return evaluateDependents(of: uid) }
        guard !node.isBeingDeleted, !node.owners.isEmpty else { return .leave }
        var lost: [String] = []
        var waiting: [String] = []
        var unknown: [OwnerAddress] = []
        for owner in node.owners {
            // An owner that cannot be looked up may still exist.
            guard let address = OwnerAddress(owner, from: node.key.namespace, customTypes, deleted)
            else { return .leave }
            switch fate(of: address, for: node, existing) {
            case .unknown where !missing.contains(address): unknown.append(address)
            case .gone, .unknown: lost.append(owner.uid)
            case .solid where owner.uid == doomed: waiting.append(owner.uid)
            case .waiting: waiting.append(owner.uid)
            case .solid: break
            }
        }
        guard unknown.isEmpty else { return .lookUp(unknown) }
        if lost.count + waiting.count < node.owners.count {
            return lost.isEmpty && waiting.isEmpty ? .leave : .forget(lost + waiting)
        }
        if !waiting.isEmpty, !dependents(of: uid).isEmpty { return .delete(.foreground) }
        return .delete(node.propagation)
    }

    private enum Fate { case unknown, gone, waiting, solid }

    private func fate(of owner: OwnerAddress, for dependent: Node, _ existing: Set<OwnerAddress>) -> Fate {
        let node = node(owner.uid)
        guard node?.isAt(owner) == true || existing.contains(owner) else {
            return isAbsent(owner, for: dependent) ? .gone : .unknown
        }
        return node?.isDeletedInForeground == true ? .waiting : .solid
    }

    // MARK: Deletion in the foreground

    /// Returns whether dependents still block the deletion of an object.
    private func evaluateDependents(of uid: String) -> Verdict {
        // Each dependent is examined when the deletion begins, so one is enough to keep it going.
        for dependent in dependents(of: uid) where node(dependent)?.blocks(uid) == true {
            guard node(dependent)?.isDeletedInForeground == true else { return .examine(dependent) }
            if !waits(dependent, for: uid) { return .leave }
        }
        return .release
    }

    /// The dependents whose references block the deletion of their owner.
    private func blockers(of uid: String) -> Set<String> {
        dependents(of: uid).filter { node($0)?.blocks(uid) == true }
    }

    /// Returns whether the deletion of `dependent` itself waits for the deletion of the object `uid`. Objects that own
    /// each other in a cycle would otherwise wait for ever.
    private func waits(_ dependent: String, for uid: String) -> Bool {
        var seen: Set<String> = []
        var pending = [dependent]
        while let next = pending.popLast() {
            guard node(next)?.isDeletedInForeground == true, seen.insert(next).inserted else {
                continue
            }
            let blockers = blockers(of: next)
            if blockers.contains(uid) { return true }
            pending += blockers
        }
        return false
    }
}
