import APIErrors
public import Kubernetes
import Registry
import Wire

extension APIServer {
    /// Attempts to reach a server before it is called unavailable.
    private static let attemptsMax = 3

    /// Checks the server of an APIService. Returns its condition Available, with Kubernetes' reasons and messages.
    public func availability(
        of object: ApiregistrationV1.APIService
    ) async -> ApiregistrationV1.APIServiceCondition {
        guard let api = RemoteAPI(object) else {
            return .available("True", "Local", "Local APIServices are always available")
        }
        do throws(APIError) {
            if let finding = try registry.missingPart(of: api) { return finding }
        } catch {
            let message = "service/\(api.service) in \(api.namespace.quoted) cannot be checked due to: \(error.message)"
            return .available("Unknown", "ServiceAccessError", message)
        }
        var failure = ""
        for _ in 0..<Self.attemptsMax {
            guard let reason = await discoveryFailure(of: api) else {
                return .available("True", "Passed", "all checks passed")
            }
            failure = reason
        }
        return .available("False", "FailedDiscoveryCheck", failure)
    }

    /// Returns why the server's discovery document cannot be read; nil if it can.
    private func discoveryFailure(of api: RemoteAPI) async -> String? {
        let server: RemoteServer
        do throws(ServiceEndpointError) { server = try self.server(of: api) } catch { return error.message }
        let path = "/apis/\(api.apiVersion)"
        let url = "https://\(server.authority)\(path)"
        do throws(ForwardingFailure) {
            let status = try await read(path, accept: "application/json", from: server).status
            guard (200..<300).contains(status) else {
                return "failing or missing response from \(url): bad status from \(url): \(status)"
            }
            return nil
        } catch {
            return "failing or missing response from \(url): Get \(url.quoted): \(error.reason)"
        }
    }
}

extension Registry {
    /// Returns what is missing for a request to the service of an API; nil if nothing is.
    fileprivate func missingPart(
        of api: RemoteAPI
    ) throws(APIError) -> ApiregistrationV1.APIServiceCondition? {
        let place = "service/\(api.service) in \(api.namespace.quoted)"
        guard let service: CoreV1.Service = try find(namespace: api.namespace, name: api.service) else {
            return .available("False", "ServiceNotFound", "\(place) is not present")
        }
        guard ["", "ClusterIP"].contains(service.spec.type) else { return nil }
        guard let port = service.spec.ports.first(where: { $0.port == api.port }) else {
            return .available("False", "ServicePortError", "\(place) is not listening on port \(api.port)")
        }
        var (sliceCount, isServed) = (0, false)
        try forEach(
            DiscoveryV1.EndpointSlice.self, in: api.namespace, labels: "kubernetes.io/service-name=\(api.service)"
        ) { slice in
            sliceCount += 1
            let hasReady = slice.endpoints.contains { $0.conditions.ready != false }
            let hasPort = slice.ports.contains { ($0.name ?? "") == port.name && $0.port != nil }
            isServed = isServed || hasReady && hasPort
        }
        if sliceCount == 0 {
            return .available("False", "EndpointsNotFound", "cannot find endpointslices for \(place)")
        }
        if isServed { return nil }
        return .available(
            "False", "MissingEndpoints",
            "endpointslices for \(place) have no addresses with port name \(port.name.quoted)")
    }
}

extension ApiregistrationV1.APIServiceCondition {
    fileprivate static func available(_ status: String, _ reason: String, _ message: String) -> Self {
        Self {
            $0.type = "Available"
            $0.status = status
            $0.reason = reason
            $0.message = message
        }
    }
}
