import Authentication
import CommandSupport
import ControlPlane
import Kubernetes
import PKI
import Wire

/// A bootstrap token with everything that its Secret says, in the form of kubeadm's BootstrapToken.
///
/// - Source: cmd/kubeadm/app/apis/bootstraptoken/v1, with the texts of its errors.
struct JoinToken: Equatable {
    var id: String
    var secret: String
    var description = ""
    /// Nil if it never expires.
    var expiresAt: Timestamp?
    /// In alphabetical order.
    var usages = allUsages
    var groups = [defaultGroup]

    /// What a client has to know: `ID.SECRET`.
    var text: String { "\(id).\(secret)" }

    static let pattern = #"\A([a-z0-9]{6})\.([a-z0-9]{16})\z"#
    static let idPattern = #"\A([a-z0-9]{6})\z"#
    static let allUsages = ["authentication", "signing"]
    static let defaultGroup = "system:bootstrappers:kubeadm:default-node-token"
    private static let groupPattern = #"\Asystem:bootstrappers:[a-z0-9:-]{0,255}[a-z0-9]\z"#
    private static let (idLength, secretLength) = (6, 16)

    /// - Throws: ``CommandError`` if the text is not of the form `ID.SECRET`.
    init(_ text: String) throws(CommandError) {
        let parts = text.split(separator: ".", omittingEmptySubsequences: false).map(String.init)
        guard parts.count == 2, Self.isID(parts[0]), Self.isPart(parts[1], count: Self.secretLength) else {
            throw CommandError("the bootstrap token \(goQuoted(text)) was not of the form \(goQuoted(Self.pattern))")
        }
        (id, secret) = (parts[0], parts[1])
    }

    /// Makes a new token.
    static func random() -> JoinToken {
        JoinToken(id: randomPart(count: idLength), secret: randomPart(count: secretLength))
    }

    private init(id: String, secret: String) { (self.id, self.secret) = (id, secret) }

    static func isID(_ text: String) -> Bool { isPart(text, count: idLength) }

    private static let characters = Array("0123456789abcdefghijklmnopqrstuvwxyz".utf8)

    private static func isPart(_ text: String, count: Int) -> Bool {
        text.utf8.count == count && text.utf8.allSatisfy(characters.contains)
    }

    private static func randomPart(count: Int) -> String {
        // Each character has the same chance: the largest multiple of their number ends the range.
        let end = 256 / characters.count * characters.count
        var text: [UInt8] = []
        while text.count < count {
            text += SecureRandom.bytes(count: count).filter { $0 < end }.map { characters[Int($0) % characters.count] }
        }
        return String(decoding: text.prefix(count), as: UTF8.self)
    }

    /// - Throws: ``CommandError`` for usages and groups that no token can have.
    func check() throws(CommandError) {
        let unknown = usages.filter { !Self.allUsages.contains($0) }
        guard unknown.isEmpty else {
            throw CommandError(
                "invalid bootstrap token usage string: \(unknown.joined(separator: ",")), valid usage options: "
                    + Self.allUsages.reversed().joined(separator: ","))
        }
        guard groups.isEmpty || usages.contains("authentication") else {
            throw CommandError(#"token groups cannot be specified unless --usages includes "authentication""#)
        }
        for group in groups where !BootstrapToken.isAllowed(group: group) {
            throw CommandError(
                "bootstrap group \(goQuoted(group)) is invalid (must match \(Self.groupPattern))")
        }
    }

    // MARK: The Secret

    var object: CoreV1.Secret {
        var data = ["token-id": id, "token-secret": secret]
        if !description.isEmpty { data["description"] = description }
        if let expiresAt { data["expiration"] = expiresAt.wholeSeconds.rfc3339 }
        for usage in usages { data[Self.usagePrefix + usage] = "true" }
        if !groups.isEmpty { data["auth-extra-groups"] = groups.joined(separator: ",") }
        return CoreV1.Secret {
            ($0.metadata.namespace, $0.metadata.name) = (BootstrapToken.namespace, Self.secretName(id: id))
            $0.type = BootstrapToken.secretType
            $0.data = data.mapValues { Array($0.utf8) }
        }
    }

    static func secretName(id: String) -> String { "bootstrap-token-\(id)" }

    private static let usagePrefix = "usage-bootstrap-"

    /// - Throws: ``CommandError`` if the Secret has no token that a client could use.
    init(_ stored: CoreV1.Secret) throws(CommandError) {
        func text(_ key: String) -> String { String(decoding: stored.data[key] ?? [], as: UTF8.self) }
        let (name, id, secret) = (stored.metadata.name, text("token-id"), text("token-secret"))
        guard !id.isEmpty else { throw CommandError("bootstrap Token Secret has no token-id data: \(name)") }
        guard name == Self.secretName(id: id) else {
            throw CommandError(
                "bootstrap token name is not of the form 'bootstrap-token-(token-id)'. Actual: \(goQuoted(name)). "
                    + "Expected: \(goQuoted(Self.secretName(id: id)))")
        }
        guard !secret.isEmpty else { throw CommandError("bootstrap Token Secret has no token-secret data: \(name)") }
        do throws(CommandError) { try self.init("\(id).\(secret)") } catch {
            throw CommandError("bootstrap Token Secret is invalid and couldn't be parsed: \(error)")
        }
        description = text("description")
        let expiration = text("expiration")
        do throws(TimestampError) { expiresAt = expiration.isEmpty ? nil : try Timestamp(parsing: expiration) } catch {
            throw CommandError("can't parse expiration time of bootstrap token \(goQuoted(name)): \(error)")
        }
        usages = stored.data.keys.filter { $0.hasPrefix(Self.usagePrefix) && text($0) == "true" }
            .map { String($0.dropFirst(Self.usagePrefix.count)) }.sorted()
        groups = text("auth-extra-groups").split(separator: ",").map(String.init)
    }

    // MARK: What users see

    static let titles = ["TOKEN", "TTL", "EXPIRES", "USAGES", "DESCRIPTION", "EXTRA GROUPS"]

    func row(now: Timestamp) -> [String] {
        func list(_ words: [String]) -> String { words.isEmpty ? "<none>" : words.joined(separator: ",") }
        return [
            text, expiresAt.map { Self.brief($0 - now) } ?? "<forever>", expiresAt?.rfc3339 ?? "<never>", list(usages),
            description.isEmpty ? "<none>" : description, list(groups),
        ]
    }

    /// The largest unit of a duration, as `kubectl get` shows ages: `23h`.
    private static func brief(_ duration: Duration) -> String {
        let seconds = duration.components.seconds
        return switch seconds {
        case ..<(-1): "<invalid>"
        case ..<0: "0s"
        case ..<60: "\(seconds)s"
        case ..<3_600: "\(seconds / 60)m"
        case ..<86_400: "\(seconds / 3_600)h"
        case ..<31_536_000: "\(seconds / 86_400)d"
        default: "\(seconds / 31_536_000)y"
        }
    }

    /// kubeadm's BootstrapToken of the group output.kubeadm.k8s.io.
    var json: String {
        var fields = [("kind", "BootstrapToken"), ("apiVersion", "output.kubeadm.k8s.io/v1alpha3"), ("token", text)]
        if !description.isEmpty { fields.append(("description", description)) }
        if let expiresAt { fields.append(("expires", expiresAt.rfc3339)) }
        let lists = [("usages", usages), ("groups", groups)].filter { !$0.1.isEmpty }
        let lines =
            fields.map { "    \(JSONFields.quoted($0)): \(JSONFields.quoted($1))" }
            + lines(lists)
        return "{\n\(lines.joined(separator: ",\n"))\n}"
    }

    private func lines(_ lists: [(String, [String])]) -> [String] {
        lists.map { name, words in
            let words = words.map { "        \(JSONFields.quoted($0))" }.joined(separator: ",\n")
            return "    \(JSONFields.quoted(name)): [\n\(words)\n    ]"
        }
    }
}
