import APIErrors
import Authentication
import Authorization
import Encodings
import Kubernetes
import PKI
import Wire

// A client that got no response to a create does not know whether there is a new object. If the request has an ID, it can
// be sent again: the object's generated name and the first half of its uid follow from the ID, so that the second request
// finds the object of the first. The other half is random, so that an object that is created again has a new uid.

extension Registry {
    /// Creates an object, or returns the one that an earlier request with the same ID has created.
    func create(_ sent: Proposal, oncePer id: RequestID, _ operation: Operation) async throws(APIError) -> EncodedObject
    {
        let (name, prefix) = (sent.object.metadata.name, sent.object.metadata.generateName)
        let identity = RepeatedCreate(id, name: name, prefix: prefix, operation, environment)
        var proposal: Proposal = sent
        proposal.uid = identity.uid
        proposal.nameSeed = identity.seed
        if id.isNew { return try await write(proposal, operation) }
        let names: [String] = sent.object.needsName ? RepeatedCreate.names(prefix: prefix, seed: identity.seed) : [name]
        if let found = try created(identity.uid, among: names, operation) { return found }
        do throws(APIError) { return try await write(proposal, operation) } catch {
            // The first request may have been executed in the meantime, and have used up a quota or an address.
            guard let found = try created(identity.uid, among: names, operation) else { throw error }
            return found
        }
    }

    /// Returns the object with one of these names whose uid has the same derived part.
    ///
    /// A free name does not end the search: the object that had it during the first request may be deleted by now.
    func created(_ uid: String, among names: [String], _ operation: Operation) throws(APIError) -> EncodedObject? {
        for name in names where !name.isEmpty {
            guard let found = try find(operation, name: name) else { continue }
            do throws(ProtobufError) {
                let derived = uid.utf8.prefix(RepeatedCreate.derivedCount)
                guard try ObjectHeader(found.bytes).uid.utf8.starts(with: derived) else { continue }
            } catch { throw .damaged(found.type, error) }
            return try shown(found, name, operation)
        }
        return nil
    }

    /// Returns an object that others may have changed since it was created: all of it only if the caller may read it,
    /// else its names and uid.
    private func shown(
        _ found: EncodedObject, _ name: String, _ operation: Operation
    ) throws(APIError) -> EncodedObject {
        var reading: Operation = operation.part(.get)
        reading.name = name
        do throws(APIError) { try authorizer.permit(Attributes(of: reading), under: policy.current) } catch {
            let metadata = try found.tree().metadata
            var bare = Message(found.type)
            bare.metadata = MetaV1.ObjectMeta {
                ($0.name, $0.namespace, $0.uid) = (metadata.name, metadata.namespace, metadata.uid)
            }
            return EncodedObject(bare, revision: found.revision)
        }
        return found
    }
}

/// What follows from the ID of a create request, its caller and its target.
struct RepeatedCreate {
    /// A UUID, version 8.
    let uid: String
    /// The random bits of the first generated name.
    let seed: UInt64

    /// The characters of the uid that follow from the request.
    static let derivedCount: Int = 18

    init(_ id: RequestID, name: String, prefix: String, _ operation: Operation, _ environment: Registry.Environment) {
        // The ID is the last part, since a zero byte in it could otherwise be taken for a border.
        let parts = [
            operation.caller.name, operation.type.group, operation.resource.name, operation.namespace ?? "",
            name, prefix, id.text,
        ]
        var text: [UInt8] = []
        text.reserveCapacity(256)
        for part in parts {
            text += part.utf8
            text.append(0)
        }
        text.removeLast()
        var digest = SHA256.digest(text)
        seed = digest[16..<24].reduce(0) { $0 << 8 | UInt64($1) }
        digest[6] = digest[6] & 0x0f | 0x80
        digest[8] = digest[8] & 0x3f | 0x80
        text.replaceSubrange(0..., with: Hexadecimal.encode(digest.prefix(16)).utf8)
        for index in stride(from: 20, through: 8, by: -4) { text.insert(UInt8(ascii: "-"), at: index) }
        // Versions before 0.3.0 derive the whole uid, and would not find the object with another one.
        if environment.otherMembers?.findPartlyRandomUIDs != false {
            text.replaceSubrange(Self.derivedCount..., with: environment.makeUID().utf8.dropFirst(Self.derivedCount))
        }
        uid = String(decoding: text, as: UTF8.self)
    }

    /// All names that a create may give to its object.
    static func names(prefix: String, seed: UInt64) -> [String] {
        (0..<Registry.generatedNamesMax).map { name(prefix: prefix, seed: seed, attempt: $0) }
    }

    static func name(prefix: String, seed: UInt64, attempt: Int) -> String {
        // A multiple of an odd number differs from the others in its lowest bits.
        GeneratedName.make(prefix: prefix, random: seed &+ UInt64(attempt) &* 0x9e37_79b9_7f4a_7c15)
    }
}
