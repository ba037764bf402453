import APIErrors
import Kubernetes
import StoreCore
import Validation
import Wire

// MARK: Reading a snapshot's entries

extension Registry {
    package func inspect(_ entry: SnapshotEntry) async throws(APIError) -> EntryState {
        var inspection = EntryState()
        do throws(StoreError) {
            inspection.live = try storage.get(entry.key.bytes).map { live in
                // An unreadable object exists too.
                (try? ObjectOutline(live.value, at: entry.key)) ?? ObjectOutline(uid: "")
            }
        } catch { throw APIError(store: error) }
        guard !entry.value.isEmpty else { return inspection }
        do throws(APIError) { inspection.saved = try await decrypted(entry).outline } catch {
            inspection.problem = error.message
        }
        return inspection
    }

    private func decrypted(_ entry: SnapshotEntry) async throws(APIError) -> (bytes: [UInt8], outline: ObjectOutline) {
        var bytes = entry.value
        if let encrypted = bytes.withRawSpan({ EncryptedValue($0) }) {
            let key = entry.key.bytes
            let encryption = environment.encryption
            await encryption?.learnKey(of: bytes, of: key)
            guard let plain = encryption?.decrypted(bytes, of: key, storedAt: key) else {
                throw .badRequest(encrypted.problem)
            }
            bytes = plain
        }
        do throws(ProtobufError) { return (bytes, try ObjectOutline(bytes, at: entry.key)) } catch {
            throw .badRequest("it cannot be decoded: \(error)")
        }
    }

    /// Returns the object of an entry in a served version.
    ///
    /// - Throws: 400 if it cannot be read, or must not be undeleted.
    package func object(toUndelete entry: SnapshotEntry) async throws(APIError) -> Message {
        let (bytes, outline) = try await decrypted(entry)
        switch outline.exclusion {
        case .lost(let reason): throw .badRequest(reason)
        case .transient: throw .badRequest("the cluster maintains this object by itself")
        case nil: break
        }
        var object =
            if let type = entry.key.builtInType {
                try EncodedObject(type: type, bytes: bytes, revision: .none).tree()
            } else {
                try await customObject(bytes, at: entry.key)
            }
        guard object.metadata.name == entry.key.name, object.metadata.namespace == entry.key.namespace,
            !outline.uid.isEmpty
        else { throw .badRequest("its metadata does not match its key") }
        let lost = Set(entry.lostOwners)
        if !lost.isEmpty { object.metadata.ownerReferences.removeAll { lost.contains($0.uid) } }
        object.metadata.resourceVersion = ""
        return object
    }

    private func customObject(_ bytes: [UInt8], at key: SnapshotEntry.Key) async throws(APIError) -> Message {
        guard let custom = resources.current.entry(collection: key.collection), let first = custom.definitions.first
        else { throw .badRequest("the cluster does not serve \(key.resource): check its CustomResourceDefinition") }
        let object: Message
        do throws(APIError) { object = try custom.kind.read(bytes) } catch { throw .badRequest(error.message) }
        guard !custom.definitions.contains(where: { $0.type === object.type }) else { return object }
        return try await convert(object, to: first.type, of: custom.kind)
    }
}

// MARK: Writing

extension Registry {
    /// Proposes an object that is not mutated again. It keeps its UID, age, managed fields and part of its status.
    func undeletion(of saved: Message, _ operation: Operation) throws(APIError) -> Proposal {
        try checkIsFree(saved.metadata.name, operation)
        let isCredential = saved.type === CoreV1.ServiceAccount.messageType || CoreV1.Secret(saved)?.tokenAccount != nil
        var proposal = Proposal(try withoutToken(saved), from: .undelete(saved: isCredential ? nil : saved))
        // Tokens name the UIDs of these, and stay revoked.
        proposal.uid = isCredential ? nil : saved.metadata.uid
        try followRenewedOwners(of: &proposal.object)
        return proposal
    }

    func validate(undeleted object: Message, _ operation: Operation, _ context: ValidationContext) throws(APIError) {
        try Budget.chargeRequest()
        guard object.type.isCustom else { return try validate(object, replacing: nil, operation, context) }
        // As in an update that changes nothing, the object may be older than its schema.
        var stored = object
        stored.metadata.resourceVersion = "1"
        try validate(stored, replacing: stored, operation, context)
    }

    /// The status fields that controllers cannot compute again.
    private static let historyFields: [MessageType: [String]] = [
        AppsV1.Deployment.messageType: ["collisionCount"], AppsV1.DaemonSet.messageType: ["collisionCount"],
        AppsV1.StatefulSet.messageType: ["collisionCount", "currentRevision"],
    ]

    func keepHistory(of saved: Message, in object: inout Message) {
        object.metadata.creationTimestamp = saved.metadata.creationTimestamp
        // See ServiceAccountTokens.Found.revokedThrough.
        object.metadata.generation =
            saved.type === CoreV1.Secret.messageType ? Int(environment.now().seconds) : saved.metadata.generation
        if saved.type.isCustom {
            object.content["status"] = saved.content["status"]
        } else if saved.type === BatchV1.Job.messageType || saved.type === BatchV1.CronJob.messageType {
            object["status"] = saved["status"]
        } else if let fields = Self.historyFields[saved.type], case .message(let old)? = saved["status"] {
            var status = Message(old.type)
            for field in fields { status[field] = old[field] }
            object["status"] = .message(status)
        }
    }

    /// Empties a token Secret, so that the token controller issues a new token.
    private func withoutToken(_ object: Message) throws(APIError) -> Message {
        guard var secret = CoreV1.Secret(object), let name = secret.tokenAccount else { return object }
        let accountUID = secret.metadata.annotations.removeValue(forKey: "kubernetes.io/service-account.uid")
        let account: CoreV1.ServiceAccount? = try find(namespace: secret.metadata.namespace, name: name)
        // With the same names and UID, an RSA key would sign the same token again.
        if let account, account.metadata.uid == accountUID {
            throw .badRequest("its deletion has revoked this token: create a Secret with another name")
        }
        secret.data["token"] = nil
        return secret.tree
    }

    /// Updates the references to owners that an undelete gives new UIDs.
    private func followRenewedOwners(of object: inout Message) throws(APIError) {
        let namespace = object.metadata.namespace
        var owners = object.metadata.ownerReferences
        guard !owners.isEmpty, !namespace.isEmpty else { return }
        for (index, owner) in owners.enumerated() where owner.apiVersion == "v1" {
            if owner.kind == "ServiceAccount",
                let account: CoreV1.ServiceAccount = try find(namespace: namespace, name: owner.name)
            {
                owners[index].uid = account.metadata.uid
            } else if owner.kind == "Secret",
                let secret: CoreV1.Secret = try find(namespace: namespace, name: owner.name), secret.tokenAccount != nil
            {
                owners[index].uid = secret.metadata.uid
            }
        }
        object.metadata.ownerReferences = owners
    }
}
