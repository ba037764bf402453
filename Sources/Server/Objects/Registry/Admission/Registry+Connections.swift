import APIErrors
import Authentication
import Authorization
import Kubernetes
import Wire

/// The parameters of a connection that webhooks and policies have admitted, and perhaps changed.
package struct AdmittedConnection: Sendable {
    /// Those of a command or of ports. Empty for a proxy.
    package let query: QueryParameters
    /// The path behind a proxy, without a slash at its start; nil for other connections.
    package let path: String?
    /// Whether they are others than the client asked for.
    package let isChanged: Bool
    /// For the client.
    package let warnings: [String]

    init(_ options: Message, isChanged: Bool, warnings: [String]) {
        let pairs: [(name: String, value: String)]
        if let options = CoreV1.PodExecOptions(options) {
            let streams = [
                ("stdin", options.stdin), ("stdout", options.stdout), ("stderr", options.stderr), ("tty", options.tty),
            ]
            pairs =
                streams.map { ($0.0, "\($0.1)") } + options.command.map { ("command", $0) }
                + [("container", options.container)]
            path = nil
        } else if let options = CoreV1.PodAttachOptions(options) {
            let streams = [
                ("stdin", options.stdin), ("stdout", options.stdout), ("stderr", options.stderr), ("tty", options.tty),
            ]
            (pairs, path) = (streams.map { ($0.0, "\($0.1)") } + [("container", options.container)], nil)
        } else if let options = CoreV1.PodPortForwardOptions(options) {
            (pairs, path) = (options.ports.map { ("ports", "\($0)") }, nil)
        } else {
            pairs = []
            path =
                CoreV1.ServiceProxyOptions(options)?.path ?? CoreV1.NodeProxyOptions(options)?.path
                ?? CoreV1.PodProxyOptions(options)?.path
        }
        (query, self.isChanged, self.warnings) = (QueryParameters(pairs), isChanged, warnings)
    }
}

extension Registry {
    /// Asks webhooks and policies about a connection: `kubectl exec`, `attach`, `port-forward`, or `proxy`.
    ///
    /// - Parameter path: Of a request through a proxy, without a slash at its start.
    /// - Throws: A refusal.
    package func admitConnection(
        _ route: Router.Route, _ target: RequestTarget, _ query: QueryParameters, path: String, by caller: UserInfo,
        _ audit: (any OperationAudit)?
    ) async throws(APIError) -> AdmittedConnection {
        var operation = Operation(
            caller: caller, verb: .create, type: route.type, resource: route.resource, subresource: route.subresource,
            namespace: target.namespace, name: target.name)
        (operation.definition, operation.audit) = (route.definition, audit)
        operation.channel = .rest
        let options = Self.options(route, query, path: path)
        var request = AdmissionRequest(
            verb: .connect, operation: operation, object: options, old: nil, registry: self)
        try await Admission.mutate(&request)
        try await Admission.validate(request)
        return AdmittedConnection(
            request.object, isChanged: request.object != options, warnings: operation.warnings.shortened)
    }

    private static func options(_ route: Router.Route, _ query: QueryParameters, path: String) -> Message {
        switch (route.resource.name, route.subresource?.name) {
        case (_, "exec"):
            CoreV1.PodExecOptions {
                ($0.stdin, $0.stdout) = (query.flag("stdin"), query.flag("stdout"))
                ($0.stderr, $0.tty) = (query.flag("stderr"), query.flag("tty"))
                ($0.container, $0.command) = (query["container"] ?? "", query.all("command"))
            }.tree
        case (_, "attach"):
            CoreV1.PodAttachOptions {
                ($0.stdin, $0.stdout) = (query.flag("stdin"), query.flag("stdout"))
                ($0.stderr, $0.tty) = (query.flag("stderr"), query.flag("tty"))
                $0.container = query["container"] ?? ""
            }.tree
        case (_, "portforward"):
            CoreV1.PodPortForwardOptions { $0.ports = query.all("ports").compactMap { Int($0) } }.tree
        case ("services", _): CoreV1.ServiceProxyOptions { $0.path = path }.tree
        case ("nodes", _): CoreV1.NodeProxyOptions { $0.path = path }.tree
        default: CoreV1.PodProxyOptions { $0.path = path }.tree
        }
    }
}
