import APIClient
import APIErrors
import Kubernetes
import Wire

/// Gives services of type LoadBalancer a load balancer of the cloud.
public struct LoadBalancerController: Controller {
    public static let name = "service-controller"
    /// After a refusal of the cloud.
    private static let retryPause = Duration.seconds(10)

    private let context: ControllerContext
    private let loop: ControllerLoop
    private let writer: Writer
    private let services: Informer
    private let nodes: Informer

    public init(_ context: ControllerContext) {
        self.context = context
        loop = ControllerLoop(context)
        writer = Writer(context)
        services = context.informers.informer(CoreV1.Service.messageType)
        nodes = context.informers.informer(CoreV1.Node.messageType)
        loop.reconciles(services) { $0.new.flatMap { CoreV1.Service($0) }?.loadBalancerTask != nil }
        loop.ignoresReads(of: nodes)
    }

    public func run() async {
        guard let cloud = context.settings.cloud else { return }
        await services.waitUntilSynced()
        await nodes.waitUntilSynced()
        cloud.resume(services.objects().compactMap { CoreV1.Service($0) })
        await loop.run { key throws(APIError) in
            guard let service = services.view(CoreV1.Service.self, key), let task = service.loadBalancerTask
            else { return nil }
            let hasAddress: Bool = !service.status.loadBalancer.ingress.isEmpty
            if context.settings.keepsLoadBalancers, task == .ensure, hasAddress { return nil }
            let writes: [Write]
            do throws(CloudError) {
                writes = try await Self.writes(task, service, cloud, hasNodes: nodes.count > 0)
            } catch {
                context.events.record(
                    service.loadBalancerNote(
                        .warning, "SyncLoadBalancerFailed", "Error syncing load balancer: \(error.message)"))
                return Self.retryPause
            }
            try await writer.perform(writes)
            return nil
        }
    }

    /// Performs the cloud's part of a task, and returns what remains to be written.
    static func writes(
        _ task: LoadBalancerTask, _ service: CoreV1.Service, _ cloud: any CloudProvider, hasNodes: Bool
    ) async throws(CloudError) -> [Write] {
        var changed = service
        switch task {
        case .protect:
            changed.metadata.finalizers.append(LoadBalancerTask.finalizer)
            return [
                .announce(service.loadBalancerNote(.normal, "EnsuringLoadBalancer", "Ensuring load balancer")),
                .updatePart(changed.tree, "status"),
            ]
        case .ensure:
            do throws(CloudError) {
                changed.status.loadBalancer = try await cloud.ensureLoadBalancer(for: service)
            } catch { throw CloudError("failed to ensure load balancer: \(error.message)") }
            if changed == service { return [] }
            let warning = service.loadBalancerNote(
                .warning, "UnAvailableLoadBalancer", "There are no available nodes for LoadBalancer")
            return (hasNodes ? [] : [.announce(warning)]) + [
                .updatePart(changed.tree, "status"),
                .announce(service.loadBalancerNote(.normal, "EnsuredLoadBalancer", "Ensured load balancer")),
            ]
        case .remove:
            do throws(CloudError) { try await cloud.deleteLoadBalancer(of: service) } catch {
                throw CloudError("failed to delete load balancer: \(error.message)")
            }
            changed.status.loadBalancer = CoreV1.LoadBalancerStatus()
            changed.metadata.finalizers.removeAll { $0 == LoadBalancerTask.finalizer }
            return [
                .announce(service.loadBalancerNote(.normal, "DeletingLoadBalancer", "Deleting load balancer")),
                .updatePart(changed.tree, "status"),
                .announce(service.loadBalancerNote(.normal, "DeletedLoadBalancer", "Deleted load balancer")),
            ]
        }
    }
}

/// What a service needs next.
enum LoadBalancerTask {
    /// The finalizer, so that the service stays until its load balancer is removed.
    case protect
    case ensure
    case remove

    static let finalizer = "service.kubernetes.io/load-balancer-cleanup"
}

extension CoreV1.Service {
    /// Nil if the service needs no load balancer, or names a class: then somebody else makes it.
    var loadBalancerTask: LoadBalancerTask? {
        guard spec.loadBalancerClass == nil else { return nil }
        let isWanted = spec.type == "LoadBalancer" && !metadata.isBeingDeleted
        let isProtected = metadata.finalizers.contains(LoadBalancerTask.finalizer)
        return isWanted ? (isProtected ? .ensure : .protect) : (isProtected ? .remove : nil)
    }

    fileprivate func loadBalancerNote(
        _ severity: EventNote.Severity, _ reason: String, _ message: String
    ) -> EventNote {
        EventNote(severity, about: CoreV1.ObjectReference(to: tree), reason, message)
    }
}
