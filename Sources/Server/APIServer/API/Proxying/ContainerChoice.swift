import APIErrors
import Kubernetes

extension CoreV1.Pod {
    /// Returns the container that a client means: the one with this name, or the only one.
    ///
    /// - Throws: 400.
    func container(named name: String) throws(APIError) -> String {
        let names =
            spec.initContainers.map(\.name) + spec.containers.map(\.name)
            + spec.ephemeralContainers.map(\.ephemeralContainerCommon.name)
        if !name.isEmpty {
            guard names.contains(name) else {
                throw .badRequest("container \(name) is not valid for pod \(metadata.name)")
            }
            return name
        }
        guard spec.containers.count != 1 else { return spec.containers[0].name }
        let choice = spec.containers.isEmpty ? "" : ", choose one of: [\(names.joined(separator: " "))]"
        throw .badRequest("a container name must be specified for pod \(metadata.name)\(choice)")
    }
}
