import SetupFiles
import Wire

/// The name under which nodes reach the API servers, and its lines in /etc/hosts.
package enum EndpointName {
    package static let name: String = "martlet.internal"
    private static let suffix: String = " \(name) # martlet setup"

    static let file: SharedFile = SharedFile("/etc/hosts") { line in
        line.hasSuffix(EndpointName.suffix) && IPAddress(line.dropLast(EndpointName.suffix.count)) != nil
    }

    /// Clients try the addresses in turn, so a node outlasts the member that it has joined.
    static func resolve(to server: String, members: [String]) throws {
        let others: [String] = members.count < 2 ? [] : members.filter { $0 != server }
        try file.setOwnLines(([server] + others).map { $0 + suffix })
    }
}
