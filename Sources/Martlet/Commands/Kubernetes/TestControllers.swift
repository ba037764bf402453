import CommandSupport
import Controllers
import ControlPlane

/// What ``APIServerProgram`` runs for a test in addition to the API.
enum TestControllers {
    case off
    /// These controllers, in the syntax of `--controllers`.
    case named([String])
    /// All controllers, the scheduler and simulated nodes.
    case all

    static let variable = "MARTLET_ENVTEST_CONTROLLERS"
    private static let nodeCount = 3

    /// - Parameter source: The variable or flag that has the text.
    init(_ text: String, source: String) throws(SettingError) {
        let names: [String] = text.split(separator: ",").map(String.init)
        if names.isEmpty || names == ["all"] {
            self = names.isEmpty ? .off : .all
            return
        }
        do throws(UnknownController) { _ = try ControllerSet.names(names) } catch {
            throw SettingError(source, "takes all, or controllers such as garbagecollector,namespace: \(error)")
        }
        // Every claim gets a finalizer, which would keep its namespace for ever.
        let deletesNamespaces: Bool = names.contains("namespace") || names.contains("namespace-controller")
        self = .named(names + (deletesNamespaces ? ["pvc-protection"] : []))
    }

    func apply(to serve: inout Serve) {
        switch self {
        case .off: serve.flags.general.disable = "controllers,scheduler"
        case .named(let names):
            serve.flags.general.disable += ",scheduler"
            serve.flags.controllers.controllers = names.joined(separator: ",")
        case .all:
            serve.flags.controllers.controllers = ControllerFlags.defaultNames
            serve.simulatedNodes = Self.nodeCount
            // envtest passes RBAC alone, under which nodes have no permissions.
            if let modes = serve.flags.authorization.authorizationMode, !modes.split(separator: ",").contains("Node") {
                serve.flags.authorization.authorizationMode = "Node,\(modes)"
            }
        }
    }
}
