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
        let namespaces = try Self.get(namespaces)
        if !namespaces.isEverything, request.operation.resource.isNamespaced || request.isOfNamespace,
            !namespaces.matches(try request.namespaceLabels())
        {
            return false
        }
        let objects = try Self.get(objects)
        if objects.isEverything { return true }
        // The options of a connection have no labels, not even none.
        guard request.verb != .connect else { return false }
        return objects.matches(request.object) || request.old.map { objects.matches($0) } == true
    }

    private static func get(_ selector: Result<LabelSelector, SelectorError>) throws(APIError) -> LabelSelector {
        do throws(SelectorError) { return try selector.get() } catch { throw .internalError(error.description) }
    }
}
