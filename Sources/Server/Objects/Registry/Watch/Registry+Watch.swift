import APIErrors
import Store
import StoreCore
import Wire

extension Registry {
    func watch(_ operation: Operation) throws(APIError) -> WatchSession {
        let options = operation.list
        let selection = try Selection(operation)
        let after: Revision?
        do throws(APIError) { after = try Self.revision(options.resourceVersion) } catch {
            // Kubernetes' Status has no reason for this error.
            let text = options.resourceVersion
            throw .failure(
                "resourceVersion: Invalid value: \"\(text)\": "
                    + "strconv.ParseUint: parsing \"\(text)\": invalid syntax")
        }
        var operation = operation
        if options.timeoutSeconds == 0 {
            operation.list.timeoutSeconds = WatchTimer.timeoutSeconds(random: environment.random())
        }
        let (now, isAnyVersion) = (storage.revision, after == nil || after == Revision.none)
        let startsWithState = options.sendsInitialEvents ?? isAnyVersion
        // A client that wants no objects of any version gets the next changes.
        let start = isAnyVersion ? now : after
        let session = try WatchSession(
            operation, selection: selection, after: startsWithState ? nil : start, hub: hub,
            convert: conversions(for: operation, selection)
        ) { () throws(APIError) in
            var listing = operation
            listing.list.resourceVersion = ""
            listing.list.resourceVersionMatch = ""
            listing.list.limit = 0
            return try list(listing)
        }
        if startsWithState, let after, after > now {
            session.fail(.futureResourceVersion(after.number, current: now.number))
        } else if let after, after > now {
            // The revision has just been confirmed. The client has seen another history, such as the one before a
            // restore, and would miss every change up to its own revision.
            session.fail(.expired("resource version \(after) is newer than that of the store (\(now)): list again"))
        }
        // The definition may have changed before the session was added, so the hub did not end the session.
        if let definition = operation.definition, definition.custom != nil,
            resources.current.definition(of: operation.type) !== definition
        {
            session.end()
        }
        return session
    }
}

extension Registry {
    /// Returns the conversion for a watch of a kind with a conversion webhook.
    private func conversions(for operation: Operation, _ selection: Selection) -> WatchSession.Conversions? {
        guard let kind = operation.definition?.custom, kind.webhook != nil else { return nil }
        let type = operation.type
        return { [weak self] items in await self?.converted(items, to: type, of: kind, selection) ?? [] }
    }
}

extension WatchHub {
    func range(of type: MessageType, namespace: String?) -> KeyRange {
        guard let resource = type.resource else { return .all }
        return .prefix(layout.collection(type, resource, namespace: namespace))
    }
}
