import APIErrors
import Store
import StoreCore
import Wire

/// The objects whose namespace does not exist.
package struct Leftovers: Sendable {
    fileprivate static let namesMax: Int = 20

    package fileprivate(set) var count: Int = 0
    /// The first ones, as GROUP/RESOURCE/NAMESPACE/NAME.
    package fileprivate(set) var names: [String] = []
}

extension Registry {
    /// - Complexity: Two lookups for each resource in each namespace that has objects of it.
    package func leftovers() throws(APIError) -> Leftovers {
        var found: Leftovers = Leftovers()
        let revision: Revision = storage.revision
        for type in storedTypes where type.resource?.isNamespaced == true {
            do throws(StoreError) { try addLeftovers(of: type, at: revision, to: &found) } catch {
                throw APIError(store: error)
            }
        }
        return found
    }

    private func addLeftovers(of type: MessageType, at revision: Revision, to found: inout Leftovers) throws(StoreError)
    {
        let namespaces: [UInt8] = hub.range(of: Self.namespaceType, namespace: nil).start
        let all: KeyRange = hub.range(of: type, namespace: nil)
        var next: [UInt8]? = all.start
        while let start = next, let key = try keys(in: KeyRange(from: start, to: all.end), at: revision, limit: 1).first
        {
            let name: [UInt8] = Array(key.dropFirst(all.start.count).prefix { $0 != UInt8(ascii: "/") })
            let objects: KeyRange = .prefix(Array(key.prefix(all.start.count + name.count + 1)))
            next = objects.end
            guard try hub.store.uncheckedHead(of: namespaces + name, at: revision) == nil else { continue }
            found.count += try storage.count(objects, at: revision)
            guard found.names.count < Leftovers.namesMax else { continue }
            for key in try keys(in: objects, at: revision, limit: Leftovers.namesMax - found.names.count) {
                found.names.append(String(decoding: key.dropFirst(layout.prefix.count), as: UTF8.self))
            }
        }
    }

    private func keys(in range: KeyRange, at revision: Revision, limit: Int) throws(StoreError) -> [[UInt8]] {
        var keys: [[UInt8]] = []
        try storage.page(of: range, at: revision, limit: limit) { key, _, _ in
            keys.append(key.array)
            return true
        }
        return keys
    }
}
