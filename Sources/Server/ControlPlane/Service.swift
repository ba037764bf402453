import APIClient
import Store

/// Work that runs in the background of a control plane until its task is cancelled.
struct Service: Sendable {
    enum Scope {
        case everyMember
        /// Begins again each time that this member becomes the leader. Its writes commit only in that term.
        case leader
        /// Runs on every member, except while its keys conflict with those of the others.
        case agreeingMember
    }

    let scope: Scope
    let run: @Sendable () async -> Void

    init(on scope: Scope, _ run: @escaping @Sendable () async -> Void) {
        self.scope = scope
        self.run = run
    }

    /// The same service as a component whose crashes are recorded and contained.
    func guarded(as component: String) -> Service {
        Service(on: scope) { await CrashGuard.run(component: component, run) }
    }
}

extension [Service] {
    /// Runs the services until cancelled. Returns after all have ended.
    ///
    /// - Parameters:
    ///   - leads: Whether this member is the leader. Has an element for each change.
    ///   - agrees: Likewise, whether its keys agree with those of the others.
    func run(leads: AsyncStream<Bool>, agrees: AsyncStream<Bool>, store: Store) async {
        async let agreeing: Void = LeaderTask(leads: agrees) { await run(in: .agreeingMember) }.run()
        async let leading: Void = LeaderTask(leads: leads) { await store.fenced { await run(in: .leader) } }.run()
        await run(in: .everyMember)
        await leading
        await agreeing
    }

    private func run(in scope: Service.Scope) async {
        await withDiscardingTaskGroup { group in
            for service in self where service.scope == scope { group.addTask { await service.run() } }
        }
    }
}
