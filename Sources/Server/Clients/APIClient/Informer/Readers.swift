internal import Wire

/// The ``Reads`` of one informer, by what they have read.
struct Readers: Sendable {
    /// Selects the objects that concern a reader, among those with an index value.
    typealias Selects = @Sendable (Message) -> Bool
    typealias Entry = (key: Reads, value: Selects?)

    private var bySubject: [Reads.Subject: [Reads: Selects?]] = [:]
    /// The number of subjects of each sort. A change is looked up only where there are any.
    private var indexCounts: [Int] = []
    private var objectCount: Int = 0
    private var allCount: Int = 0

    mutating func add(_ reader: Reads, to subject: Reads.Subject, where selects: Selects?) {
        let before: Int = bySubject.count
        bySubject[subject, default: [:]].updateValue(selects, forKey: reader)
        count(bySubject.count - before, subject)
    }

    mutating func remove(_ reader: Reads, from subject: Reads.Subject) {
        guard let place = bySubject.index(forKey: subject) else { return }
        bySubject.values[place].removeValue(forKey: reader)
        guard bySubject.values[place].isEmpty else { return }
        bySubject.remove(at: place)
        count(-1, subject)
    }

    private mutating func count(_ amount: Int, _ subject: Reads.Subject) {
        switch subject {
        case .all: allCount += amount
        case .object: objectCount += amount
        case .indexed(let position, _):
            while indexCounts.count <= position { indexCounts.append(0) }
            indexCounts[position] += amount
        }
    }

    /// Returns those that have read the object, or would have in its old or new state.
    func concerned(by change: ObjectChange, in cache: borrowing ObjectCache) -> [Entry] {
        var readers: [Entry] = []
        func add(_ subject: Reads.Subject) {
            if let found = bySubject[subject] { readers.append(contentsOf: found) }
        }
        if allCount > 0 { add(.all) }
        if objectCount > 0 { add(.object(change.key)) }
        for position in indexCounts.indices where indexCounts[position] > 0 {
            for value in cache.values(of: change, inIndexAt: position) { add(.indexed(position, value)) }
        }
        return readers
    }
}
