import APIErrors
import Wire

/// Changes or refuses writes of some kinds.
///
/// Its functions may suspend. Most do not, and are written without `async`.
protocol AdmissionPlugin: Sendable {
    /// The name in `--disable-admission-plugins`. The default is the type's name without `Plugin`.
    var name: String { get }
    /// Whether the plugin applies to objects of a kind. Called once for each ``WritePlan``.
    func handles(_ type: MessageType) -> Bool
    /// Checks an object in the form in which it will be stored, or its deletion.
    func validate(_ request: AdmissionRequest) async throws(APIError)
    /// Whether ``validate(_:)`` belongs in the plan for some writes of a kind that it handles. The default is true.
    func validates(_ write: WriteClass) -> Bool
    /// Whether it may act on any write that is similar to this one. The default is true.
    func mayAct(onWritesLike request: AdmissionRequest) -> Bool
}

extension AdmissionPlugin {
    var name: String {
        let name = "\(Self.self)"
        return name.hasSuffix("Plugin") ? String(name.dropLast("Plugin".count)) : name
    }

    func validate(_ request: AdmissionRequest) throws(APIError) {}

    func validates(_ write: WriteClass) -> Bool { true }

    func mayAct(onWritesLike request: AdmissionRequest) -> Bool { true }
}

/// A plugin that runs only if `--enable-admission-plugins` names it.
protocol OptionalPlugin: AdmissionPlugin {}

/// A plugin that takes part in the mutating phase.
protocol MutatingPlugin: AdmissionPlugin {
    /// Changes an object before the server prepares and validates it. Not called for deletions.
    ///
    /// Called a second time if a webhook has changed the object since.
    func mutate(_ request: inout AdmissionRequest) async throws(APIError)
    /// Whether ``mutate(_:)`` belongs in the plan for some writes of a kind that it handles. The default is true.
    func mutates(_ write: WriteClass) -> Bool
}

extension MutatingPlugin {
    func mutates(_ write: WriteClass) -> Bool { true }
}

/// A plugin whose result a ``Recipe`` may reuse: it has no effects, and distinguishes neither callers nor the values of a
/// ``RecipeKind``'s variables. Any other plugin validates each write that follows a recipe, and prevents recipes if it
/// mutates.
protocol ReusablePlugin: AdmissionPlugin {}

/// A plugin that runs the cluster's policies or webhooks.
protocol DynamicPlugin: AdmissionPlugin {
    /// The scopes of those that a plan has.
    func scopes(in matched: WritePlan.Matched) -> [RequestScope]
}

extension DynamicPlugin {
    func mayAct(onWritesLike request: AdmissionRequest) -> Bool {
        scopes(in: request.plan.matched).contains { $0.mayInclude(namespaceOf: request.operation, request.registry) }
    }
}
