/// The shortest way from one list to another, by the indices of their items.
package struct Alignment {
    package enum Step {
        case kept(Int)
        case replaced(old: Int, new: Int)
        case removed(Int)
        case inserted(Int)
    }

    package private(set) var steps: [Step] = []

    /// The search takes quadratic time and memory, so lists with a longer differing part are aligned by position.
    private static let searchedCountMax = 3_000

    package init<Item: Equatable>(_ old: [Item], _ new: [Item]) {
        let start: Int = zip(old, new).prefix { $0 == $1 }.count
        let tail: Int = zip(old[start...].reversed(), new[start...].reversed()).prefix { $0 == $1 }.count
        let before: ArraySlice<Item> = old[start...].dropLast(tail)
        let after: ArraySlice<Item> = new[start...].dropLast(tail)
        var removed: Set<Int> = []
        var inserted: Set<Int> = []
        if max(before.count, after.count) > Self.searchedCountMax {
            let equal = Set(zip(before.indices, after.indices).filter { old[$0] == new[$1] }.map(\.0))
            removed = Set(before.indices).subtracting(equal)
            inserted = Set(after.indices).subtracting(equal)
        } else {
            for change in after.difference(from: before) {
                switch change {
                case .remove(let offset, _, _): removed.insert(start + offset)
                case .insert(let offset, _, _): inserted.insert(start + offset)
                }
            }
        }
        var oldIndex = 0
        var newIndex = 0
        while oldIndex < old.count || newIndex < new.count {
            let isRemoved: Bool = removed.contains(oldIndex)
            let isInserted: Bool = inserted.contains(newIndex)
            switch (isRemoved, isInserted) {
            case (true, true): steps.append(.replaced(old: oldIndex, new: newIndex))
            case (true, false): steps.append(.removed(oldIndex))
            case (false, true): steps.append(.inserted(newIndex))
            case (false, false): steps.append(.kept(newIndex))
            }
            if isRemoved || !isInserted { oldIndex += 1 }
            if isInserted || !isRemoved { newIndex += 1 }
        }
    }
}
