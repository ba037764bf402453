/// The value of `grpc-timeout`: up to eight digits and a unit, such as `250m` for milliseconds.
enum GRPCTimeout {
    private static let digitsMax = 8

    /// Returns nil if the text is not valid.
    static func duration(_ text: String) -> Duration? {
        guard let unit = text.last, text.utf8.count > 1, text.utf8.count <= digitsMax + 1,
            text.dropLast().utf8.allSatisfy({ (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) }),
            let count = Int64(text.dropLast())
        else { return nil }
        return switch unit {
        case "H": .seconds(count * 3600)
        case "M": .seconds(count * 60)
        case "S": .seconds(count)
        case "m": .milliseconds(count)
        case "u": .microseconds(count)
        case "n": .nanoseconds(count)
        default: nil
        }
    }
}
