import Wire

/// The network of a simulated node's pods.
///
/// The network of a node depends on its number alone, so that it stays the same in a cluster that grows.
struct PodNetwork: Hashable, Sendable {
    /// The number of its first address, which no pod has.
    let first: UInt32
    private let bits: Int

    /// A range that is divided into networks of the same size.
    private struct Block {
        let range: String
        let networkBits: Int
        let networkCount: Int

        init(_ range: String, networkBits: Int) {
            let halves = range.split(separator: "/")
            guard halves.count == 2, let bits = Int(halves[1]) else { preconditionFailure("\(range) is no range") }
            (self.range, self.networkBits, networkCount) = (range, networkBits, 1 << (networkBits - bits))
        }

        var first: UInt32 { range.split(separator: "/").first.flatMap { IPAddress($0)?.ipv4 } ?? 0 }
    }

    /// The first nodes have the largest networks. The others' still have addresses for the 110 pods of a usual node.
    private static let blocks = [
        Block("10.128.0.0/9", networkBits: 24), Block("100.64.0.0/10", networkBits: 25),
        Block("10.64.0.0/10", networkBits: 25), Block("172.24.0.0/14", networkBits: 25),
    ]
    private static let firsts = blocks.map(\.first)

    /// Returns the network of the node with this number from 0 on.
    init(_ index: Int) {
        var number = index
        for (block, first) in zip(Self.blocks, Self.firsts) {
            if number < block.networkCount {
                (self.first, bits) = (first + UInt32(number) << UInt32(32 - block.networkBits), block.networkBits)
                return
            }
            number -= block.networkCount
        }
        preconditionFailure("NodeTemplate.countMax nodes have networks")
    }

    /// The ranges that contain the networks of this many nodes.
    static func ranges(nodeCount: Int) -> [String] {
        var left = nodeCount
        return blocks.prefix { block in
            defer { left -= block.networkCount }
            return left > 0
        }.map(\.range)
    }

    /// The number of pods that have addresses.
    var podsMax: Int { 1 << (32 - bits) - 2 }

    /// Returns the address with number 1 to ``podsMax``.
    func address(_ number: Int) -> String { "\(IPAddress(ipv4: first + UInt32(number)))" }

    /// Returns the number of an address; nil if it is in another network.
    func number(of address: String) -> Int? {
        guard let address = IPAddress(address)?.ipv4, address > first, address - first <= UInt32(podsMax)
        else { return nil }
        return Int(address - first)
    }
}
