import APIErrors
import Authentication
import Authorization
import Kubernetes
import PodSecurity
import Wire

/// A create, split into what similar ones have in common and its variables.
struct ScannedWrite: Sendable {
    /// Everything that the result depends on, except for the values of the variables.
    let key: [UInt8]
    let variables: Variables
    let generation: UInt64
    private let body: Skeleton.Part
    private let nowIndex: Int

    /// Larger objects are seldom alike, and may come near the limits of sizes.
    private static let bytesMax: Int = 32 * 1024
    private static let keyBytesMax: Int = 16 * 1024

    /// Returns nil for a write that has to take the general path, which also reports all errors.
    init?(_ operation: Operation, _ registry: Registry) {
        guard let paths = RecipeKind.paths(of: operation), operation.name == nil, !operation.write.isDryRun,
            NodeRestriction(of: operation.caller) == nil
        else { return nil }
        generation = registry.hub.generation
        var skeleton: Skeleton = Skeleton()
        skeleton.add(generation)
        Self.addParameters(of: operation, registry, to: &skeleton)
        do throws(Skeleton.Unusual) {
            nowIndex = try skeleton.add(registry.environment.now().wholeSeconds)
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
            bit(operation.channel == .rest, 0) | bit(operation.write.isForced, 1)
                | bit(operation.channel == .component, 2) | bit(operation.wantsJSON, 3)
                | bit(operation.write.fieldValidation == .ignore, 4)
                | bit(operation.write.fieldValidation == .strict, 5) | bit(exempt, 6)
                | bit(operation.caller == .system, 7))
        skeleton.add(operation.namespace ?? "")
        skeleton.add(operation.write.fieldManager)
    }

    private static func add(
        _ body: Operation.Body, _ paths: VariablePaths, to skeleton: inout Skeleton
    ) throws(Skeleton.Unusual) -> Skeleton.Part? {
        switch body {
        case .none, .undeleted: return nil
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
    func now(_ variables: Variables) -> Timestamp { variables.time(nowIndex) }

    /// Returns the same write with other values of the variables.
    func replacing(_ variables: Variables, in original: Operation) throws(ProtobufError) -> Operation {
        var operation: Operation = original
        let bytes: [UInt8] = body.template(in: key).filled(with: variables)
        switch original.body {
        case .encoded(_, let mediaType): operation.body = .encoded(bytes, mediaType: mediaType)
        case .tree(let tree): operation.body = .tree(try ObjectCodec.message(bytes, as: tree.type))
        case .none, .undeleted: break
        }
        return operation
    }
}
