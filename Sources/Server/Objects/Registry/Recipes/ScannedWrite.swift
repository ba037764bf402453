import APIErrors
import Authentication
import Authorization
import Kubernetes
import PodSecurity
import StoreCore
import Wire

/// A write, split into what similar writes have in common and its variables.
struct ScannedWrite: Sendable {
    /// Everything that the result depends on, except for the values of the variables.
    let key: [UInt8]
    let variables: Variables
    let kind: RecipeKind
    /// The object to replace; nil for a create.
    let current: EncodedObject?
    let generation: UInt64
    private let body: Skeleton.Part
    private let stored: Skeleton.Part?
    /// The indices of variables that are not in the objects; nil for those that are fixed.
    private let indices: (now: Int, name: Int?, revision: Int?, node: Int?)

    /// Larger objects are seldom alike, and may come near the limits of sizes.
    private static let bytesMax: Int = 32 * 1024
    private static let keyBytesMax: Int = 16 * 1024

    /// Returns nil for a write that has to take the general path, which also reports all errors.
    init?(_ operation: Operation, _ registry: Registry) {
        let subresource = operation.subresource?.name
        let isCreate = operation.verb == .create
        guard let kind = RecipeKind.of(operation), !operation.write.isDryRun, !operation.write.isUndelete,
            registry.recipes.isWorthScanning(kind, in: operation.namespace ?? "")
        else { return nil }
        self.kind = kind
        generation = registry.hub.generation
        var skeleton: Skeleton = Skeleton()
        do {
            current = try operation.name.flatMap { try registry.find(operation, name: $0) }
            guard isCreate == (current == nil), current?.bytes.count ?? 0 < Self.bytesMax else { return nil }
            skeleton.add(generation)
            Self.addParameters(of: operation, registry, to: &skeleton)
            indices = (
                now: try skeleton.add(registry.environment.now().wholeSeconds, as: .entryTime),
                name: try operation.name.flatMap { try skeleton.add($0, as: kind.names) },
                revision: try current.flatMap { try skeleton.add("\($0.revision.number)", as: .version) },
                node: try NodeRestriction(of: operation.caller).flatMap { try skeleton.add($0.node, as: .subdomain) }
            )
            stored = try current.map { try skeleton.add(protobuf: $0.bytes, kind.paths) }
            let paths: VariablePaths = subresource == "binding" ? RecipeKind.binding.paths : kind.paths
            guard let body = try Self.add(operation.body, paths, to: &skeleton) else { return nil }
            self.body = body
        } catch { return nil }
        key = skeleton.key()
        variables = skeleton.variables
        guard key.count <= Self.keyBytesMax else { return nil }
    }

    private static func addParameters(of operation: Operation, _ registry: Registry, to skeleton: inout Skeleton) {
        func bit(_ isSet: Bool, _ index: UInt64) -> UInt64 { isSet ? 1 << index : 0 }
        let exempt: Bool = registry.admission.settings.podSecurity.usernames.contains(operation.caller.name)
        skeleton.add(UInt64(UInt(bitPattern: ObjectIdentifier(operation.servedType))))
        skeleton.add(
            bit(operation.verb == .create, 0) | bit(operation.verb == .patch, 1)
                | bit(operation.write.hasOwners, 3) | bit(operation.write.isForced, 4)
                | bit(operation.write.readsWarnings, 5) | bit(operation.write.wantsJSON, 6)
                | bit(operation.write.fieldValidation == .ignore, 7)
                | bit(operation.write.fieldValidation == .strict, 8)
                | bit(NodeRestriction(of: operation.caller) != nil, 9) | bit(exempt, 10)
                | bit(operation.caller == .system, 11))
        skeleton.add(operation.subresource?.name ?? "")
        skeleton.add(operation.namespace ?? "")
        skeleton.add(operation.write.fieldManager)
    }

    private static func add(
        _ body: Operation.Body, _ paths: VariablePaths, to skeleton: inout Skeleton
    ) throws(Skeleton.Unusual) -> Skeleton.Part? {
        switch body {
        case .none: return nil
        case .tree(let tree):
            let (bytes, isCanonical) = ObjectCodec.storedBytes(tree)
            skeleton.add("")
            return isCanonical && bytes.count < bytesMax ? try skeleton.add(protobuf: bytes, paths) : nil
        case .encoded(let bytes, let mediaType):
            guard bytes.count < bytesMax, mediaType != MediaType.yaml.rawValue else { return nil }
            skeleton.add(mediaType)
            return mediaType == MediaType.protobuf.rawValue
                ? try skeleton.add(protobuf: bytes, paths) : try skeleton.add(json: bytes, paths)
        }
    }

    /// The time of the write, with these variables.
    func now(_ variables: Variables) -> Timestamp { variables.time(indices.now) }

    /// Returns the same write with other values of the variables.
    func replacing(
        _ variables: Variables, in original: Operation
    ) throws(ProtobufError) -> (operation: Operation, current: EncodedObject?) {
        var operation: Operation = original
        if let name = indices.name { operation.name = variables.text(name) }
        if let node = indices.node { operation.caller.name = UserInfo.Name.nodePrefix + variables.text(node) }
        let bytes: [UInt8] = body.template(in: key).filled(with: variables)
        switch original.body {
        case .encoded(_, let mediaType): operation.body = .encoded(bytes, mediaType: mediaType)
        case .tree(let tree): operation.body = .tree(try ObjectCodec.message(bytes, as: tree.type))
        case .none: break
        }
        guard let current, let stored else { return (operation, nil) }
        let revision: Revision = indices.revision.flatMap { Int64(variables.text($0)) }.map { Revision($0) } ?? .none
        return (
            operation,
            EncodedObject(
                type: current.type, bytes: stored.template(in: key).filled(with: variables), revision: revision)
        )
    }
}
