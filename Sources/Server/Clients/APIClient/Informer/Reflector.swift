public import APIErrors
public import Logging

/// Executes a ``ReflectorState``: lists and watches a resource, and passes changes to `sink`.
public struct Reflector: Sendable {
    public typealias Sink = @Sendable (ReflectorState.Effect) throws(APIError) -> Void

    private let address: ResourceAddress
    private let selection: Selection
    private let client: any APIClient
    private let time: any TimeSource
    private let logger: Logger
    private let noteFollowing: @Sendable (Bool) -> Void

    /// - Parameter noteFollowing: Gets false when changes stop arriving, and true when they arrive again.
    public init(
        _ address: ResourceAddress, _ selection: Selection = Selection(), client: any APIClient,
        time: any TimeSource, logger: Logger, noteFollowing: @escaping @Sendable (Bool) -> Void = { _ in }
    ) {
        self.address = address
        self.selection = selection
        self.client = client
        self.time = time
        self.logger = logger
        self.noteFollowing = noteFollowing
    }

    /// Runs until the task is cancelled. One task calls `sink`, in order. If `sink` throws, the resource is listed
    /// again.
    public func run(_ sink: Sink) async { await run(sink, ifAbsent: .wait) }

    /// Like ``run(_:)``, but returns when the server does not serve the resource.
    public func runIfServed(_ sink: Sink) async { await run(sink, ifAbsent: .end) }

    /// Like ``run(_:)``, but reports an empty list while the server does not serve the resource, and until the client
    /// may list it.
    public func runOrReportEmpty(_ sink: Sink) async { await run(sink, ifAbsent: .reportEmpty) }

    private enum Absence { case wait, end, reportEmpty }

    private func run(_ sink: Sink, ifAbsent absence: Absence) async {
        var reflection = ReflectorState(selection)
        var stream: (any WatchStream)?
        var input = ReflectorState.Input.started
        var hasListed = false
        var isAbsent = false
        defer { stream?.cancel() }
        while !Task.isCancelled {
            var substitute: ReflectorState.Effect?
            switch input {
            case .page:
                hasListed = true
                isAbsent = false
            case .listFailed(let error) where error.isNotServed && absence == .end: return
            case .listFailed(let error)
            where error.isNotServed || error.code == 403 && !hasListed && absence == .reportEmpty:
                if !isAbsent, absence == .reportEmpty {
                    substitute = .page([], isFirst: true, completesAt: ResourceVersion(0))
                }
                if !isAbsent, absence == .wait || error.code == 403 {
                    let effect = absence == .wait ? "what needs it waits" : "it is treated as empty"
                    logger.notice("\(address)cannot be listed, so \(effect): \(error.message)")
                }
                isAbsent = true
            case .listFailed(let error): logError(error)
            case .watching: noteFollowing(true)
            case .watchEnded, .watchFailed, .event(.error): noteFollowing(false)
            default: break
            }
            var (effect, next) = reflection.step(input)
            if let effect = effect ?? substitute {
                do { try sink(effect) } catch {
                    logger.error("\(address): \(error.message)")
                    next = reflection.reject()
                }
            }
            input = await perform(next, &stream)
        }
    }

    private func perform(
        _ action: ReflectorState.Action, _ stream: inout (any WatchStream)?
    ) async -> ReflectorState.Input {
        switch action {
        case .list(let options):
            return await list(options)
        case .watch(let options):
            stream?.cancel()
            do throws(APIError) {
                stream = try await client.watch(address, options)
                return .watching
            } catch {
                logError(error)
                return .watchFailed(error)
            }
        case .read:
            return await stream?.next().map(ReflectorState.Input.event) ?? .watchEnded
        case .wait(let pause):
            do { try await time.sleep(for: pause) } catch { return .waited }
            return .waited
        }
    }

    private func list(_ options: ListOptions) async -> ReflectorState.Input {
        do throws(APIError) {
            return .page(try await client.list(address, options))
        } catch {
            return .listFailed(error)
        }
    }

    private func logError(_ error: APIError) {
        guard !Task.isCancelled, !error.isExpired, !error.isNotServed else { return }
        logger.warning("\(address): \(error.code) \(error.reason): \(error.message)")
    }
}

extension APIError {
    /// For a list, these errors mean that the resource does not exist.
    fileprivate var isNotServed: Bool { isNotFound || reason == .methodNotAllowed }
}
