import Etcd

// How a restore is noticed behind a proxy that keeps the connection and its watch.
//
// Such a watch continues with the changes of the restored etcd as soon as that has passed the copy's revision, so the
// newest changes prove nothing. Each audit therefore reads the put that was the last one at the audit before.

extension FollowerCore {
    struct AuditState: Sendable {
        var hasStarted: Bool = false
        /// What the present or the next audit reads.
        var fact: HistorySample.Fact?
        /// Takes its place when etcd has answered.
        var next: HistorySample.Fact?
    }

    static let auditInterval: Duration = .seconds(1)

    mutating func startAudits() {
        guard !audit.hasStarted else { return }
        audit = AuditState(hasStarted: true, fact: sample.lastPut)
        perform(.startTimer(.audit, Self.auditInterval))
    }

    mutating func beginAudit() {
        audit.next = sample.lastPut
        guard let fact = audit.fact else { return audited(.success(nil)) }
        perform(.audit(key: fact.key, at: fact.revision))
    }

    mutating func audited(_ result: Result<EtcdEntry?, EtcdError>) {
        switch result {
        case .success(let found) where audit.fact?.holds(for: found) ?? true: audit.fact = audit.next
        case .success, .failure(.future): return abandon(because: Self.otherHistory)
        case .failure(.compacted): audit.fact = audit.next
        // Reads report an etcd that does not answer.
        case .failure: break
        }
        perform(.startTimer(.audit, Self.auditInterval))
    }
}
