public import Kubernetes
import Wire

/// The input of the documents: the built-in kinds, and the custom kinds that are served at one moment.
public struct DocumentedAPI: Sendable {
    let parts: [APIPart]
    let returnedKinds: Set<MessageType>
    private let places: [String: Int]

    public static let builtIn = DocumentedAPI(custom: [])

    /// - Parameters:
    ///   - custom: The types of the served custom kinds.
    ///   - listKinds: The kinds of lists that are not named after the objects, such as `WidgetList`.
    ///   - optionalAPIs: The built-in parts of the API that are switched on.
    ///   - returnedKinds: The kinds of which a deletion returns the object.
    public init(
        custom: [MessageType], listKinds: [MessageType: String] = [:], optionalAPIs: OptionalAPIs = OptionalAPIs(),
        returnedKinds: Set<MessageType> = []
    ) {
        var parts = APIPart.all + APIPart.parts(of: optionalAPIs)
        var places = Dictionary(uniqueKeysWithValues: parts.enumerated().map { ($1.path, $0) })
        func place(_ path: String, _ make: () -> APIPart) -> Int {
            if let place = places[path] { return place }
            places[path] = parts.count
            parts.append(make())
            return parts.count - 1
        }
        // Sorted, so that every member returns the same document.
        for type in custom.sorted(by: { $0.name.precedes($1.name) }) {
            _ = place("apis/\(type.group)") { APIPart(group: type.group) }
            let index = place("apis/\(type.apiVersion)") { APIPart(type.group, type.version) }
            parts[index].custom.append(type)
            parts[index].listKinds[type] = listKinds[type] ?? "\(type.kind)List"
        }
        (self.parts, self.places, self.returnedKinds) = (parts, places, returnedKinds)
    }

    /// The paths that have an OpenAPI 3.0 document, sorted.
    public var paths: [String] { parts.map(\.path).sorted { $0.precedes($1) } }

    func part(at path: String) -> APIPart? { places[path].map { parts[$0] } }

    /// Whether the document exists.
    public func has(_ document: OpenAPIDocument) -> Bool {
        guard case .version3(let path) = document else { return true }
        return places[path] != nil
    }

    /// Returns the custom kinds in a document.
    public func customKinds(in document: OpenAPIDocument) -> [MessageType] {
        switch document {
        case .version2: parts.flatMap(\.custom)
        case .version3(let path): part(at: path)?.custom ?? []
        }
    }
}
