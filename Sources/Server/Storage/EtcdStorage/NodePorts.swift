import Kubernetes
import Wire

/// The node ports that services have, as all API servers of a cluster keep them: one bit for each, in one entry of etcd.
///
/// - Source: AllocationBitmap in pkg/registry/core/service/allocator/bitmap.go, which stores the bytes of a number.
struct NodePorts: Equatable {
    private var object: CoreV1.RangeAllocation
    let range: ClosedRange<Int>

    static let key = Array("ranges/servicenodeports".utf8)

    /// No port is taken.
    init(_ range: ClosedRange<Int>) {
        self.range = range
        object = CoreV1.RangeAllocation { $0.range = "\(range.lowerBound)-\(range.upperBound)" }
    }

    /// Nil if it cannot be read.
    init?(stored value: [UInt8]) {
        guard let envelope = try? Envelope(value),
            let tree = try? ObjectCodec.message(Array(value[envelope.raw]), as: CoreV1.RangeAllocation.messageType)
        else { return nil }
        object = CoreV1.RangeAllocation(unchecked: tree)
        let ends = object.range.split(separator: "-").compactMap { UInt16($0) }
        guard ends.count == 2, ends[0] <= ends[1] else { return nil }
        range = Int(ends[0])...Int(ends[1])
    }

    /// The same ports for another range, as far as they are in it.
    func moved(to other: ClosedRange<Int>) -> NodePorts {
        var moved = NodePorts(other)
        for port in other where contains(port) { moved.set(port, isTaken: true) }
        return moved
    }

    /// As it is in etcd.
    var value: [UInt8] { ObjectCodec.encodeForEtcd(object.tree) }

    func contains(_ port: Int) -> Bool {
        let data = object.data
        guard let (byte, bit) = place(of: port), byte < data.count else { return false }
        return data[data.count - 1 - byte] & bit != 0
    }

    /// Ports outside of the range are ignored.
    mutating func set(_ port: Int, isTaken: Bool) {
        guard let (byte, bit) = place(of: port) else { return }
        var data = object.data
        if byte >= data.count { data = [UInt8](repeating: 0, count: byte + 1 - data.count) + data }
        if isTaken { data[data.count - 1 - byte] |= bit } else { data[data.count - 1 - byte] &= ~bit }
        // A number has no zeros at its beginning.
        object.data = Array(data.drop { $0 == 0 })
    }

    private func place(of port: Int) -> (byte: Int, bit: UInt8)? {
        let index = port - range.lowerBound
        return range.contains(port) ? (index / 8, 1 << UInt8(index % 8)) : nil
    }
}
