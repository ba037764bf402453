public import Wire

/// Why a file is not a dump of Kubernetes objects.
public struct DumpError: Error, Equatable {
    static let cutOff = "the file ends in the middle of a list, so it is incomplete"

    public var line: Int
    public var problem: String
}

/// The objects that scheduling depends on, from what `kubectl get -o yaml` or `-o json` has written.
///
/// Reads lists of any size and single objects, also several of them after each other, in UTF-8 or UTF-16.
public struct ClusterDump {
    public private(set) var objects: [Message] = []
    /// How many objects of a kind that matters have an API version that cannot be read, by version and kind.
    public private(set) var unreadable: [String: Int] = [:]

    /// With `keepsAll`, the JSON of the objects whose kind is not built in.
    public private(set) var otherObjects: [[UInt8]] = []
    /// With `keepsAll`, the kinds of objects that have lost fields which this version of Kubernetes lacks.
    public private(set) var kindsWithUnknownFields: Set<String> = []
    private let keepsAll: Bool

    /// - Parameter keepsAll: Whether the objects of all kinds are kept.
    public init(keepsAll: Bool = false) { self.keepsAll = keepsAll }

    /// Adds the objects of a file. Those of other kinds are skipped.
    public mutating func add(_ file: [UInt8]) throws(DumpError) {
        var read = ClusterDump(keepsAll: keepsAll)
        do throws(DumpError) { try read.add(DumpParts(Documents.utf8(file))) } catch {
            // Items that refer to each other's anchors, as some YAML libraries write them, can only be parsed together.
            guard error.problem != DumpError.cutOff, let documents = try? Documents.split(file),
                documents.allSatisfy({ $0.issue == nil })
            else { throw error }
            read = ClusterDump(keepsAll: keepsAll)
            do throws(DumpError) { for document in documents { try read.add(DumpParts(document.json)) } } catch _ {
                throw error
            }
        }
        objects += read.objects
        otherObjects += read.otherObjects
        kindsWithUnknownFields.formUnion(read.kindsWithUnknownFields)
        unreadable.merge(read.unreadable, uniquingKeysWith: +)
    }

    private mutating func add(_ parts: DumpParts) throws(DumpError) {
        for document in try parts.documents() {
            guard let items = document.items else {
                try add(document.rest, at: document.start, of: parts, default: nil)
                continue
            }
            let type: MessageType? = try Self.itemType(of: document, in: parts)
            for item in items { try add(parts.item(item), at: item.lowerBound, of: parts, default: type) }
        }
    }

    /// The kind of the items of a list such as PodList, which do not name it themselves.
    private static func itemType(of list: DumpParts.Document, in parts: DumpParts) throws(DumpError) -> MessageType? {
        let envelope: Value
        do { envelope = parts.isJSON ? try Value(json: list.rest) : try Value(yaml: list.rest) } catch {
            throw parts.error(at: list.start, "the list that begins here cannot be read: \(error)")
        }
        guard case .map(let fields) = envelope, case .string(let apiVersion)? = fields["apiVersion"] else { return nil }
        guard case .string(let kind)? = fields["kind"] else {
            // kubectl writes the kind after the items.
            throw parts.error(at: list.items?.last?.upperBound ?? list.start, DumpError.cutOff)
        }
        return Schema.kind(apiVersion, String(kind.dropLast("List".count)))
    }

    private mutating func add(
        _ object: [UInt8], at offset: Int, of parts: DumpParts, default type: MessageType?
    ) throws(DumpError) {
        do throws(DecodeError) {
            let decoded: DecodedObject = try ObjectCodec.decode(object, parts.isJSON ? .json : .yaml, default: type)
            if keepsAll || StoredCluster.kinds.contains(decoded.object.type) { objects.append(decoded.object) }
            if keepsAll, !decoded.issues.isEmpty { kindsWithUnknownFields.insert(decoded.kind) }
        } catch {
            switch error {
            case .unknownKind where keepsAll:
                do { otherObjects.append(try parts.isJSON ? object : Value(yaml: object).json) } catch {
                    throw parts.error(at: offset, "the object that begins here cannot be read: \(error)")
                }
            case .unknownKind(let apiVersion, let kind):
                let group: Substring = apiVersion.contains("/") ? apiVersion.prefix { $0 != "/" } : ""
                if StoredCluster.kinds.contains(where: { $0.kind == kind && $0.group == group }) {
                    unreadable["\(apiVersion) \(kind)", default: 0] += 1
                }
            case .malformed(let problem, let apiVersion, let kind):
                guard let type = Schema.kind(apiVersion, kind), keepsAll || StoredCluster.kinds.contains(type) else {
                    return
                }
                throw parts.error(at: offset, "the \(kind) that begins here cannot be read: \(problem)")
            case .unrecognized(let problem):
                throw parts.error(at: offset, "this is not a Kubernetes object: \(problem)")
            case .tooBig: throw parts.error(at: offset, "the object that begins here is too large")
            }
        }
    }
}
