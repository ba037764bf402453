import APIClient
import Wire

/// An address range that is divided into numbered networks of one size. A network is free while it overlaps no network
/// of a node, whatever the size of that one is.
///
/// Addresses and prefix lengths are those of IPv6, to which IPv4 is mapped.
struct DividedRange: Sendable {
    /// The 2^`level` networks from the number `index << level` on.
    private struct Block: Hashable, Sendable {
        let level: Int
        let index: Int
    }

    private let first: UInt128
    private let prefixLength: Int
    /// The prefix length of each network, as it is written.
    private let bits: Int
    /// The level of the block that is the whole range.
    private let levelMax: Int
    private var blocks: [ObjectKey: [Block]] = [:]
    /// Several nodes can have small networks in one block.
    private var ownerCounts: [Block: Int] = [:]
    /// Where the search for a free network begins, so that a network is not given away at once after its release.
    private var next: Int = 0

    init(_ range: AddressRange, bits: Int) {
        first = range.address.number
        prefixLength = range.mappedPrefixLength
        self.bits = bits
        levelMax = bits - range.prefixLength
    }

    private var count: Int { 1 << levelMax }
    private var hostBits: Int { 128 - prefixLength - levelMax }

    /// Replaces the networks of a node. Those outside of the range are ignored.
    mutating func set(_ networks: [AddressRange], of node: ObjectKey) {
        let new = networks.compactMap { block(of: $0) }
        for old in blocks.removeValue(forKey: node) ?? [] {
            ownerCounts[old] = ownerCounts[old].flatMap { $0 > 1 ? $0 - 1 : nil }
        }
        for block in new { add(block, to: node) }
    }

    /// Reserves a network for a node until ``set(_:of:)``; nil if none is free. Repeats the last offer, unless another
    /// node overlaps it by now.
    ///
    /// - Complexity: O(nodes) at worst.
    mutating func offer(to node: ObjectKey) -> AddressRange? {
        if let last = blocks[node]?.last, last.level == 0, ownerCounts[last] == 1,
            takenBlock(around: last.index)?.level == 0
        {
            return network(last.index)
        }
        var position = next
        while position < next + count {
            let number = position % count
            guard let taken = takenBlock(around: number) else {
                add(Block(level: 0, index: number), to: node)
                next = (number + 1) % count
                return network(number)
            }
            position += ((taken.index + 1) << taken.level) - number
        }
        return nil
    }

    private mutating func add(_ block: Block, to node: ObjectKey) {
        blocks[node, default: []].append(block)
        ownerCounts[block, default: 0] += 1
    }

    /// Returns the largest block of a node that contains a network.
    private func takenBlock(around number: Int) -> Block? {
        for level in (0...levelMax).reversed() {
            let block = Block(level: level, index: number >> level)
            if ownerCounts[block] != nil { return block }
        }
        return nil
    }

    /// Returns the networks that `other` overlaps; nil if there are none.
    private func block(of other: AddressRange) -> Block? {
        let length = other.mappedPrefixLength
        let address = other.address.number
        guard (address ^ first).leadingZeroBitCount >= min(length, prefixLength) else { return nil }
        guard length > prefixLength else { return Block(level: levelMax, index: 0) }
        let level = max(0, prefixLength + levelMax - length)
        return Block(level: level, index: Int((address - first) >> (hostBits + level)))
    }

    private func network(_ number: Int) -> AddressRange {
        AddressRange(address: IPAddress(number: first + (UInt128(number) << hostBits)), prefixLength: bits)
    }
}

extension AddressRange {
    fileprivate var mappedPrefixLength: Int { address.isIPv6 ? prefixLength : prefixLength + 96 }
}
