/// Updates of one resource's objects that are not processed yet. Holds only the newest update of each object,
/// so the number of objects limits its size. Has no client.
struct PendingUpdates<Name: Hashable & Sendable, Description: Sendable>: Sendable {
    struct Update: Sendable {
        let name: Name
        /// Nil if the object was deleted.
        let description: Description?
    }

    /// Whether a list has been completed once.
    private(set) var isComplete = false
    /// Whether the objects are about to be listed again, for other descriptions.
    var isOutdated = false
    private var known: Set<Name> = []
    /// Known objects that the list in progress has not contained yet.
    private var unlisted: Set<Name> = []
    private var updates: [Update] = []
    private var indexByName: [Name: Int] = [:]

    mutating func beginList() { unlisted = known }

    mutating func put(_ name: Name, _ description: Description) {
        known.insert(name)
        unlisted.remove(name)
        record(Update(name: name, description: description))
    }

    mutating func remove(_ name: Name) {
        unlisted.remove(name)
        guard known.remove(name) != nil else { return }
        record(Update(name: name, description: nil))
    }

    /// Objects that the list did not contain were deleted.
    mutating func endList() {
        for name in unlisted { remove(name) }
        isComplete = true
        isOutdated = false
    }

    /// Removes and returns all updates, at most one for each object.
    mutating func drain() -> [Update] {
        defer { (updates, indexByName) = ([], [:]) }
        return updates
    }

    private mutating func record(_ update: Update) {
        if let index = indexByName[update.name] { return updates[index] = update }
        indexByName[update.name] = updates.count
        updates.append(update)
    }
}
