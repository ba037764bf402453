import Kubernetes
import Wire

/// The pod addresses of one node: a number from 1 to ``numberMax`` for each pod.
struct AddressPool: Sendable {
    let numberMax: Int
    private var numbers: [String: Int] = [:]
    /// The pods of each number in use. Only another writer of their status can give several the same one.
    private var podCounts: [Int: Int] = [:]
    private var next = 1

    init(numberMax: Int) { self.numberMax = numberMax }

    /// Returns the number of a pod, by its uid: its existing number, or the next free one. Nil if none is free.
    mutating func allocate(_ uid: String) -> Int? {
        if let number = numbers[uid] { return number }
        guard podCounts.count < numberMax else { return nil }
        while podCounts[next] != nil { next = next % numberMax + 1 }
        let number = next
        next = next % numberMax + 1
        record(number, of: uid)
        return number
    }

    /// Records the number in a pod's status, which takes the place of an allocated one.
    mutating func record(_ number: Int, of uid: String) {
        guard numbers[uid] != number else { return }
        release(uid)
        numbers[uid] = number
        podCounts[number, default: 0] += 1
    }

    mutating func release(_ uid: String) {
        guard let number = numbers.removeValue(forKey: uid), let count = podCounts[number] else { return }
        podCounts[number] = count > 1 ? count - 1 : nil
    }
}
