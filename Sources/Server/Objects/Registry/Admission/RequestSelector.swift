import APIErrors
import Kubernetes
import Wire

/// Selects requests for a webhook or policy by the labels of their namespace and object.
struct RequestSelector: Sendable {
    private let namespaces: Result<LabelSelector, SelectorError>
    private let objects: Result<LabelSelector, SelectorError>

    /// Nil selects everything.
    init(namespaces: MetaV1.LabelSelector?, objects: MetaV1.LabelSelector?) {
        self.namespaces = Self.parsed(namespaces)
        self.objects = Self.parsed(objects)
    }

    private static func parsed(_ selector: MetaV1.LabelSelector?) -> Result<LabelSelector, SelectorError> {
        guard let selector else { return .success(.everything) }
        do throws(SelectorError) { return .success(try LabelSelector(object: selector.tree)) } catch {
            return .failure(error)
        }
    }

    /// - Throws: 404 if the namespace is gone, 500 for an invalid selector.
    func selects(_ request: AdmissionRequest) throws(APIError) -> Bool {
        if request.isOfNamespace, try !Self.get(namespaces).matches(request.object) { return false }
        guard try selects(namespaceOf: request.operation, request.registry) else { return false }
        let objects = try Self.get(objects)
        if objects.isEverything { return true }
        // The options of a connection have no labels, not even none.
        guard request.verb != .connect else { return false }
        return objects.matches(request.object) || request.old.map { objects.matches($0) } == true
    }

    fileprivate func selects(namespaceOf operation: Operation, _ registry: Registry) throws(APIError) -> Bool {
        let namespaces = try Self.get(namespaces)
        guard !namespaces.isEverything, operation.resource.isNamespaced else { return true }
        let namespace: CoreV1.Namespace = try registry.existing(nil, operation.namespace ?? "")
        return namespaces.matches(namespace.tree)
    }

    fileprivate var selectsAllObjects: Bool {
        if case .success(let objects) = objects { objects.isEverything } else { true }
    }

    private static func get(_ selector: Result<LabelSelector, SelectorError>) throws(APIError) -> LabelSelector {
        do throws(SelectorError) { return try selector.get() } catch { throw .internalError(error.description) }
    }
}

/// The selectors that a request must all match: a webhook's, or those of a policy and one of its bindings.
///
/// A selector that fails counts as matching, so that its plugin runs and reports the error.
struct RequestScope: Sendable {
    let selectors: [RequestSelector]

    var includesAllObjects: Bool { selectors.allSatisfy(\.selectsAllObjects) }

    func mayInclude(namespaceOf operation: Operation, _ registry: Registry) -> Bool {
        selectors.allSatisfy { (try? $0.selects(namespaceOf: operation, registry)) ?? true }
    }

    func mayInclude(_ request: AdmissionRequest) -> Bool { selectors.allSatisfy { (try? $0.selects(request)) ?? true } }
}
