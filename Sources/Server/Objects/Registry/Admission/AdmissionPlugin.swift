import APIErrors
import Wire

/// Changes or refuses writes of some kinds.
///
/// Its functions may suspend. Most do not, and are written without `async`.
protocol AdmissionPlugin: Sendable {
    /// The name in `--disable-admission-plugins`. The default is the type's name without `Plugin`.
    var name: String { get }
    /// Whether the plugin applies to objects of a kind. Called once for each kind.
    func handles(_ type: MessageType) -> Bool
    /// Checks an object in the form in which it will be stored, or its deletion.
    func validate(_ request: AdmissionRequest) async throws(APIError)
}

extension AdmissionPlugin {
    var name: String {
        let name = "\(Self.self)"
        return name.hasSuffix("Plugin") ? String(name.dropLast("Plugin".count)) : name
    }

    func validate(_ request: AdmissionRequest) throws(APIError) {}
}

/// A plugin that runs only if `--enable-admission-plugins` names it.
protocol OptionalPlugin: AdmissionPlugin {}

/// A plugin that takes part in the mutating phase.
protocol MutatingPlugin: AdmissionPlugin {
    /// Changes an object before the server prepares and validates it. Not called for deletions.
    ///
    /// Called a second time if a webhook has changed the object since.
    func mutate(_ request: inout AdmissionRequest) async throws(APIError)
    /// Does the same for a new object in the one pass, without waiting and without effects.
    ///
    /// - Returns: false to leave the create to the general path, which is the default. So does an error.
    func mutate(_ draft: inout Draft, _ request: DraftRequest) throws -> Bool
}

extension MutatingPlugin {
    func mutate(_ draft: inout Draft, _ request: DraftRequest) throws -> Bool { false }
}
