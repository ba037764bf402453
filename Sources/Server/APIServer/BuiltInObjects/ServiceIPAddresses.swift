import APIClient
import APIErrors
import Kubernetes
import Logging
import Wire

/// Repairs the IPAddresses of services, which the API server writes with each service.
struct ServiceIPAddresses: Sendable {
    let client: any APIClient
    let time: any TimeSource
    let logger: Logger
    let failures: FailureLog

    private static let byAddress = ObjectIndex("clusterIP") { object in
        CoreV1.Service(object).map(addresses) ?? []
    }
    private static let workerCount = 4
    /// The longest time that kube-apiserver takes to write a service after its IPAddress. The informers can also show them
    /// in that order.
    private static let grace = Duration.seconds(60)

    private static func addresses(_ service: CoreV1.Service) -> [String] {
        service.spec.clusterIPs.filter { $0 != "None" && !$0.isEmpty }
    }

    /// Runs until the task is cancelled.
    func run() async {
        let informers = InformerSet(client: client, time: time, logger: logger)
        let services = informers.informer(CoreV1.Service.messageType, Self.byAddress)
        let stored = informers.informer(NetworkingV1.IPAddress.messageType)
        let workers = Workers<String>(time: time)
        services.onChange { change in
            for object in [change.old, change.new] {
                for address in object.map(Self.byAddress.values) ?? [] { workers.add(address) }
            }
        }
        stored.onChange { workers.add($0.key.name) }
        await withDiscardingTaskGroup { group in
            group.addTask { await informers.run() }
            await services.waitUntilSynced()
            await stored.waitUntilSynced()
            await workers.run(count: Self.workerCount) { address in
                if workers.resetDropped() {
                    services.forEachObject { for each in Self.byAddress.values($0) { workers.add(each) } }
                    for key in stored.keys { workers.add(key.name) }
                }
                let service = services.views(CoreV1.Service.self, Self.byAddress, address).first
                let decision = Self.decide(
                    address, service, stored.view(NetworkingV1.IPAddress.self, ObjectKey(name: address)),
                    now: time.now)
                return await execute(decision, address)
            }
            group.cancelAll()
        }
    }

    enum Decision: Equatable {
        case nothing
        /// The service may still be written.
        case wait(Duration)
        case create(NetworkingV1.IPAddress)
        case delete(uid: String)
    }

    /// - Parameter service: The service that has the address.
    static func decide(
        _ address: String, _ service: CoreV1.Service?, _ stored: NetworkingV1.IPAddress?, now: Timestamp
    ) -> Decision {
        let wanted = service.map { NetworkingV1.IPAddress(address, of: $0) }
        guard let stored else { return wanted.map { .create($0) } ?? .nothing }
        // Objects of other managers are not changed. The parent of an address is immutable, so an object with another
        // service is deleted and created again.
        guard stored.isOfAllocator, stored.spec.parentRef != wanted?.spec.parentRef else {
            return .nothing
        }
        if service == nil, let written = stored.metadata.creationTimestamp {
            let rest = written + grace - now
            if rest > .zero { return .wait(rest) }
        }
        return .delete(uid: stored.metadata.uid)
    }

    private func isMissing(_ address: String) async throws(APIError) -> Bool {
        do throws(APIError) { _ = try await client.get(NetworkingV1.IPAddress.self, name: address) } catch {
            guard error.isNotFound else { throw error }
            return true
        }
        return false
    }

    private func execute(_ decision: Decision, _ address: String) async -> Workers<String>.Outcome {
        do throws(APIError) {
            switch decision {
            case .nothing: break
            case .wait(let rest): return .requeue(after: rest)
            case .create(let object):
                // The copies may show a service before its IPAddress, and the end of an IPAddress before that of its
                // service. A create that is not needed could arrive after both are gone.
                if let parent = object.spec.parentRef {
                    guard try await isMissing(address) else { break }
                    let service = try await client.get(
                        CoreV1.Service.self, namespace: parent.namespace, name: parent.name)
                    guard service.spec.clusterIPs.contains(object.metadata.name) else { break }
                }
                _ = try await client.create(object)
            case .delete(let uid):
                try await client.delete(
                    NetworkingV1.IPAddress.self, name: address, DeleteOptions(uid: uid))
            }
            return .done
        } catch  where error.isAlreadyExists || error.isNotFound || error.isConflict {
            return .done  // The copies will show it, and it is looked at again.
        } catch {
            if !Task.isCancelled {
                failures.warn("the IPAddress \(address) could not be written", error, logger)
            }
            return .failed
        }
    }
}
