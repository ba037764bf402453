public import APIErrors
import Authentication
public import Kubernetes
import Registry
import Wire

/// Answers questions about where pods may run.
public protocol SchedulingAdvisor: Sendable {
    /// Returns where a pod may run and why.
    func explain(_ pod: CoreV1.Pod) async throws(APIError) -> MartletSchedulingV1.PodPlacement

    /// Returns the simulation with its status.
    ///
    /// - Parameter pods: A pod for each element of spec.pods, with defaults.
    func simulate(
        _ simulation: MartletSchedulingV1.SchedulingSimulation, pods: [CoreV1.Pod]
    ) async throws(APIError) -> MartletSchedulingV1.SchedulingSimulation
}

extension APIServer {
    /// Returns a PodPlacement.
    func placement(_ operation: Operation) async throws(APIError) -> Outcome {
        try await registry.confirmNewest()
        let name = operation.name ?? ""
        guard let pod: CoreV1.Pod = try registry.find(namespace: operation.namespace, name: name) else {
            throw .notFound(GroupResource(resource: "pods"), name)
        }
        guard !pod.hasEnded else {
            throw .badRequest("pod \(name) has finished: only pending and running pods have a placement")
        }
        return .tree(try await currentAdvisor().explain(pod).tree, status: 200)
    }

    /// Returns the answer to a SchedulingSimulation.
    func simulation(_ operation: Operation) async throws(APIError) -> Outcome {
        let simulation = MartletSchedulingV1.SchedulingSimulation(unchecked: try registry.decode(operation))
        var pods: [CoreV1.Pod] = []
        for group in simulation.spec.pods { pods.append(try await checked(group, by: operation.caller)) }
        return .tree(try await currentAdvisor().simulate(simulation, pods: pods).tree, status: 201)
    }

    private func currentAdvisor() throws(APIError) -> any SchedulingAdvisor {
        guard let advisor else {
            throw .serviceUnavailable("the scheduler does not answer questions here")
        }
        return advisor
    }

    /// Creates a pod without storing it, so that it has its defaults and is refused as a real one would be.
    private func checked(
        _ group: MartletSchedulingV1.SimulatedPods, by caller: UserInfo
    ) async throws(APIError) -> CoreV1.Pod {
        let namespace = group.namespace.isEmpty ? "default" : group.namespace
        let pod = CoreV1.Pod {
            $0.metadata = group.template.metadata
            ($0.metadata.name, $0.metadata.generateName) = ("", "simulated-")
            $0.metadata.namespace = namespace
            $0.spec = group.template.spec
        }
        var creation = Operation(caller: caller, verb: .create, of: CoreV1.Pod.messageType, namespace: namespace)
        creation.body = .tree(pod.tree)
        creation.write.isDryRun = true
        guard case .object(let object, _) = try await execute(creation), let pod = CoreV1.Pod(try object.tree())
        else { throw .internalError("a pod was not checked") }
        return pod
    }
}
