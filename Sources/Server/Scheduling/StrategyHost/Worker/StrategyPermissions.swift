internal import Glibc

/// What a custom strategy may use, from the file `libmartlet-ID.permissions` beside its library.
///
/// It is a file and not a field of the SchedulingPolicy, so that only those who can install a library can widen it.
struct StrategyPermissions: Equatable, Sendable {
    var readablePaths: [String] = []
    var writablePaths: [String] = []
    var usesNetwork = false
    /// Names of the server's environment variables that the strategy gets.
    var variables: [String] = []
    var memoryMebibytes = 512
    /// Whether files and system calls are restricted. Time and memory always are.
    var isConfined = true

    /// Returns the defaults if there is no file.
    static func read(of id: String, in directory: String) throws(PluginRefusal) -> StrategyPermissions {
        let path = "\(directory)/libmartlet-\(id).permissions"
        var permissions = StrategyPermissions()
        guard unsafe access(path, F_OK) == 0 else { return permissions }
        let file = try PluginFile(path: path, id: id)
        let lines = String(decoding: file.bytes, as: UTF8.self).lines
        for (index, line) in lines.enumerated() where !permissions.add(line) {
            throw PluginRefusal(
                id: id,
                reason: "line \(index + 1) of \(path) is invalid: write read /PATH, write /PATH, network, env NAME, "
                    + "memory with 64Mi to 1024Gi, or unconfined")
        }
        return permissions
    }

    /// Returns false for an invalid line.
    mutating func add(_ line: Substring) -> Bool {
        let words = line.split(whereSeparator: \.isWhitespace)
        guard let name = words.first, !name.hasPrefix("#") else { return true }
        let value = words.dropFirst().joined(separator: " ")
        switch name {
        case "read" where value.hasPrefix("/"): readablePaths.append(value)
        case "write" where value.hasPrefix("/"): writablePaths.append(value)
        case "network" where value.isEmpty: usesNetwork = true
        case "env" where words.count == 2 && !value.contains("="): variables.append(value)
        case "unconfined" where value.isEmpty: isConfined = false
        case "memory" where value.hasSuffix("Mi") || value.hasSuffix("Gi"):
            memoryMebibytes = Int(Int32(value.dropLast(2)) ?? 0) * (value.hasSuffix("Gi") ? 1024 : 1)
            return (64...1 << 20).contains(memoryMebibytes)
        default: return false
        }
        return true
    }

    /// The environment of the strategy's process.
    var environment: [String] {
        let inherited: [String] = (["LD_LIBRARY_PATH"] + variables).compactMap { name in
            unsafe getenv(name).map { unsafe name + "=" + String(cString: $0) }
        }
        // A backtrace would delay the fallback by seconds.
        return ["SWIFT_BACKTRACE=enable=no"] + inherited
    }
}
