/// Requests that share the queues of a priority level with others as one.
struct Flow: Equatable, Sendable {
    let schema: String
    let distinguisher: String

    /// The same at every start, so that a simulation can be repeated.
    ///
    /// - Source: FNV-1a, with the final mixing of splitmix64.
    var hash: UInt64 {
        var hash: UInt64 = 0xCBF2_9CE4_8422_2325
        for byte in [schema, distinguisher].joined(separator: "\0").utf8 {
            hash = (hash ^ UInt64(byte)) &* 0x100_0000_01B3
        }
        hash = (hash ^ (hash >> 30)) &* 0xBF58_476D_1CE4_E5B9
        hash = (hash ^ (hash >> 27)) &* 0x94D0_49BB_1331_11EB
        return hash ^ (hash >> 31)
    }
}
