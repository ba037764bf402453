package import APIErrors
import Authentication
import Authorization
import Kubernetes
import PKI
import Store
import StoreCore
import Wire

// A client that got no response to a create does not know whether there is a new object. If the request has an ID, it can
// be sent again. The object is written together with a mark, which no second write can pass, even after the object is gone.
// The object's generated name and the first half of its uid follow from the ID, so that a repetition finds the object.

extension APIError {
    /// The error of a create whose ID is used up, if neither the store nor its history has the object.
    package static let usedRequestID = APIError(
        code: 504, reason: .timeout,
        message: "the operation may have taken effect: its run ID and index, or its request ID, were used before, for "
            + "another object or for one that is gone; give each call a new ID, or continue a run at its next index "
            + "(first_index)")

    fileprivate static let tooManyRuns = APIError(
        code: 504, reason: .timeout,
        message: "the operation may have taken effect: its user has had so many runs that the server cannot tell a new "
            + "run ID from an old one; run it as another user, or without a run ID")

    fileprivate static let tooManyRequestIDs = APIError(
        code: 504, reason: .timeout,
        message:
            "the operation may have taken effect: its user has had so many request IDs that the server cannot tell "
            + "a new one from an old one; use a run ID instead, or run it as another user")

    /// Whether an earlier request with the same ID may have taken effect.
    package var isAboutUsedID: Bool {
        self == .usedRequestID || self == .tooManyRuns || self == .tooManyRequestIDs || self == .precedesCreate
    }
}

extension Registry {
    /// Creates an object, unless an earlier request with the same ID has done so. Its object is returned with status 200.
    ///
    /// - Throws: ``APIError/usedRequestID``.
    func create(oncePer id: RequestID, _ operation: Operation) async throws(APIError) -> Outcome {
        var proposal: Proposal = try proposal(in: operation)
        let (name, prefix) = (proposal.object.metadata.name, proposal.object.metadata.generateName)
        let identity = RepeatedCreate(id, name: name, prefix: prefix, randomUID: environment.makeUID(), operation)
        proposal.uid = identity.uid
        proposal.nameSeed = identity.seed
        do throws(APIError) {
            _ = try newMark(uid: identity.uid, name: name, operation)
            return .object(try await create(proposal, operation), status: 201)
        } catch { return try earlierOutcome(of: identity, inPlaceOf: error, operation) }
    }

    /// Returns the mark to write with an object; nil if it needs none.
    ///
    /// - Throws: ``APIError/usedRequestID``.
    func newMark(uid: @autoclosure () -> String, name: String, _ operation: Operation) throws(APIError) -> RequestMark?
    {
        let mark: RequestMark? = try unusedMark(uid: uid(), name: name, operation)
        return operation.write.requestID?.sharesMark == true ? nil : mark
    }

    /// Returns the mark of an operation's ID, also if the operation does not write it.
    ///
    /// - Throws: ``APIError/usedRequestID``.
    func unusedMark(uid: @autoclosure () -> String, name: String, _ operation: Operation) throws(APIError)
        -> RequestMark?
    {
        guard let id = operation.write.requestID, rehearsal == nil else { return nil }
        let (key, recordKey) = keys(of: id, uid: uid(), operation)
        let mark: ObjectStorage.Entry? = try entry(at: key)
        if let mark, mark.isStored || !id.sharesMark { throw .usedRequestID }
        var record: (key: [UInt8], revision: Revision)?
        if let recordKey {
            let found: ObjectStorage.Entry? = try entry(at: recordKey)
            if let found, RunRecord(found.value).contains(id.index) { throw .usedRequestID }
            record = (recordKey, found?.revision ?? Revision.none)
        }
        // An ID is listed before its mark or record is removed.
        let forgotten: ForgottenID? =
            recordKey == nil ? ForgottenID(key, of: .ids) : id.series.keys(of: operation.caller.name).forgotten
        if let forgotten, let list = try entry(at: forgotten.listKey)?.value, forgotten.isIn(list) {
            guard ForgottenID.isFull(list) else { throw .usedRequestID }
            throw forgotten.kind == .run ? APIError.tooManyRuns : APIError.tooManyRequestIDs
        }
        try checkWasNotRejected(id, operation)
        return RequestMark(key: key, value: Array(name.utf8), record: record)
    }

    /// Returns the object of an earlier request, which may have used up the name, a quota or an address.
    ///
    /// - Throws: `error` if there was no such request.
    func earlierOutcome(of identity: RepeatedCreate, inPlaceOf error: APIError, _ operation: Operation)
        throws(APIError) -> Outcome
    {
        guard error.trigger != .storeOutcomeUnknown else { throw error }
        var names: [String] = identity.names
        let mark: ObjectStorage.Entry? = try entry(at: keys(of: identity.id, uid: identity.uid, operation).mark)
        // A webhook may have chosen the name.
        if let mark { names.append(String(decoding: mark.value, as: UTF8.self)) }
        if let found = try created(identity.uid, among: names, operation) { return .object(found, status: 200) }
        if let mark, mark.isStored, let gone = try created(identity.uid, among: names, at: mark.revision, operation) {
            return .object(gone, status: 200)
        }
        _ = try newMark(uid: identity.uid, name: "", operation)
        throw error
    }

    private func keys(of id: RequestID, uid: @autoclosure () -> String, _ operation: Operation) -> (
        mark: [UInt8], record: [UInt8]?
    ) {
        let keys: RequestSeries.Keys = id.series.keys(of: operation.caller.name)
        guard keys.record == nil else { return (keys.mark(of: id.index), keys.record) }
        return (keys.markPrefix + uid().utf8.prefix(RepeatedCreate.derivedCount), nil)
    }

    func entry(at key: [UInt8]) throws(APIError) -> ObjectStorage.Entry? {
        do throws(StoreError) { return try storage.get(key) } catch { throw APIError(store: error) }
    }

    /// Returns the names and the uid of an object that is deleted by now; nil if the revision is compacted.
    private func created(_ uid: String, among names: [String], at revision: Revision, _ operation: Operation)
        throws(APIError) -> EncodedObject?
    {
        for name in names where !name.isEmpty {
            guard let found = try object(operation, name: name, at: revision) else { continue }
            if try found.hasUID(like: uid) { return try found.withoutContent(as: found.type) }
        }
        return nil
    }

    /// Returns an object of the store's history; nil if there was none, or if the revision is compacted.
    func object(_ operation: Operation, name: String, at revision: Revision) throws(APIError) -> EncodedObject? {
        do throws(StoreError) {
            guard let entry = try hub.store.get(key(operation, name: name), at: revision) else { return nil }
            return EncodedObject(type: operation.type, bytes: entry.value, revision: entry.modRevision)
        } catch {
            guard case .compacted = error else { throw APIError(store: error) }
            return nil
        }
    }

    /// Returns the object with one of these names whose uid has the same derived part.
    ///
    /// A free name does not end the search: the object that had it during the first request may be deleted by now.
    func created(_ uid: String, among names: [String], _ operation: Operation) throws(APIError) -> EncodedObject? {
        for name in names where !name.isEmpty {
            guard let found = try find(operation, name: name), try found.hasUID(like: uid) else { continue }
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
            return try found.withoutContent(as: found.type)
        }
        return found
    }
}

extension EncodedObject {
    fileprivate func hasUID(like uid: String) throws(APIError) -> Bool {
        do throws(ProtobufError) {
            return try ObjectHeader(bytes).uid.utf8.starts(with: uid.utf8.prefix(RepeatedCreate.derivedCount))
        } catch { throw .damaged(type, error) }
    }

    func withoutContent(as served: MessageType) throws(APIError) -> EncodedObject {
        let metadata = try tree().metadata
        var bare = Message(served)
        bare.metadata = MetaV1.ObjectMeta {
            ($0.name, $0.namespace, $0.uid) = (metadata.name, metadata.namespace, metadata.uid)
        }
        return EncodedObject(bare, revision: revision)
    }
}

/// What follows from the ID of a create request, its caller and its target.
struct RepeatedCreate {
    let id: RequestID
    /// A UUID, version 8.
    let uid: String
    /// The random bits of the first generated name.
    let seed: UInt64
    private let name: String
    private let prefix: String

    /// The characters of the uid that follow from the request.
    static let derivedCount: Int = 18
    /// In a run that can be resumed, the uid ends with so many hexadecimal digits of the operation's index.
    private static let indexDigitCount: Int = 8

    init(_ id: RequestID, name: String, prefix: String, randomUID: String, _ operation: Operation) {
        self.id = id
        self.name = name
        self.prefix = prefix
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
        text.removeAll(keepingCapacity: true)
        for index in 0..<8 {
            if index == 4 || index == 6 { text.append(UInt8(ascii: "-")) }
            text.append(UInt8(digitOf: digest[index] >> 4))
            text.append(UInt8(digitOf: digest[index]))
        }
        text += randomUID.utf8.dropFirst(Self.derivedCount)
        if let index = id.place?.index {
            for digit in 0..<Self.indexDigitCount {
                text[text.count - 1 - digit] = UInt8(digitOf: index >> (4 * digit))
            }
        }
        uid = String(decoding: text, as: UTF8.self)
    }

    /// Returns the later place of a run that may have created the object with this uid.
    static func place(in uid: String, after earlier: RunPlace) -> RunPlace? {
        guard let digits = UInt32(uid.suffix(indexDigitCount), radix: 16) else { return nil }
        let distance: UInt32 = digits &- UInt32(truncatingIfNeeded: earlier.index)
        let (index, hasOverflowed) = earlier.index.addingReportingOverflow(UInt64(distance))
        return hasOverflowed || distance == 0 ? nil : RunPlace(index, in: earlier.run)
    }

    /// All names that the create may give to its object.
    var names: [String] {
        guard name.isEmpty else { return [name] }
        return (0..<Registry.generatedNamesMax).map { Self.name(prefix: prefix, seed: seed, attempt: $0) }
    }

    static func name(prefix: String, seed: UInt64, attempt: Int) -> String {
        // A multiple of an odd number differs from the others in its lowest bits.
        GeneratedName.make(prefix: prefix, random: seed &+ UInt64(attempt) &* 0x9e37_79b9_7f4a_7c15)
    }
}
