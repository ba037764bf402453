import APIClient
import APIErrors
import Authorization
import Kubernetes
import Wire

/// An object that every cluster has, and how to update an existing one.
struct BuiltInObject: Sendable {
    /// The object to create if it is missing.
    let object: Message
    /// Returns the correction of a stored object; nil to leave it unchanged.
    let correction: @Sendable (_ stored: Message) -> Correction?
    /// Returns a stored object with the required status. Nil if only other clients write its status.
    let status: (@Sendable (_ stored: Message) -> Message?)?

    init(
        _ object: Message, correction: @escaping @Sendable (Message) -> Correction? = { _ in nil },
        status: (@Sendable (Message) -> Message?)? = nil
    ) {
        (self.object, self.correction, self.status) = (object, correction, status)
    }

    /// - Parameters:
    ///   - revise: Restores the required fields of a stored object. Does not change an object that has them.
    ///   - reviseStatus: The same for the status.
    init<Kind: MessageView>(
        _ object: Kind, revise: (@Sendable (inout Kind) -> Void)? = nil,
        reviseStatus: (@Sendable (inout Kind) -> Void)? = nil
    ) {
        var status: (@Sendable (Message) -> Message?)?
        if let reviseStatus { status = { Self.changed($0, by: reviseStatus) } }
        self.init(
            object.tree,
            correction: { stored in
                guard let revise, let changed = Self.changed(stored, by: revise) else { return nil }
                return .update(changed)
            },
            status: status)
    }

    /// Nil if `change` changes nothing.
    private static func changed<Kind: MessageView>(
        _ stored: Message, by change: (inout Kind) -> Void
    ) -> Message? {
        guard var view = Kind(stored) else { return nil }
        change(&view)
        return view.tree == stored ? nil : view.tree
    }
}

extension APIClient {
    /// Creates the object if it is missing, and corrects it if it exists. Reads first, because a store with a full disk
    /// accepts no writes.
    func ensure(_ builtIn: BuiltInObject) async throws(APIError) {
        do throws(APIError) {
            var stored = try await found(builtIn.object)
            if let found = stored, let correction = builtIn.correction(found) {
                stored = try await apply(correction)
            }
            let current: Message
            if let stored { current = stored } else { current = try await make(builtIn.object) }
            guard let revised = builtIn.status?(current) else { return }
            _ = try await update(
                revised, at: ResourceAddress(of: revised, subresource: "status"), WriteOptions())
        } catch  where error.isConflict || error.isAlreadyExists {
            return  // Another member was first.
        }
    }

    private func found(_ object: Message) async throws(APIError) -> Message? {
        do throws(APIError) { return try await get(ResourceAddress(of: object)) } catch
            where error.isNotFound
        { return nil }
    }

    private func make(_ object: Message) async throws(APIError) -> Message {
        let address = ResourceAddress(object.type, namespace: object.objectMeta.namespace)
        do throws(APIError) {
            let made = try await create(object, at: address, WriteOptions(of: object))
            return made
        } catch {
            // If another member has just created a service, its address is taken before its name is checked.
            guard error.code == 422, let made = try await found(object) else { throw error }
            return made
        }
    }

    private func apply(_ correction: Correction) async throws(APIError) -> Message {
        switch correction {
        case .update(let object):
            return try await update(object, at: ResourceAddress(of: object), WriteOptions(of: object))
        case .recreate(let object, let uid):
            _ = try await delete(ResourceAddress(of: object), DeleteOptions(uid: uid))
            return try await make(object)
        }
    }
}

extension WriteOptions {
    /// Names the field manager that the object has in Kubernetes.
    fileprivate init(of object: Message) {
        self.init()
        if object.type.group == "flowcontrol.apiserver.k8s.io" {
            fieldManager = "api-priority-and-fairness-config-producer-v1"
        }
    }
}
