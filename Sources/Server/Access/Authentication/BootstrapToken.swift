public import Kubernetes
public import Wire

/// A token that new nodes join with, as a Secret stores it: `ID.SECRET`.
public struct BootstrapToken: Hashable, Sendable {
    public static let secretType = "bootstrap.kubernetes.io/token"
    /// The namespace of the Secrets.
    public static let namespace = "kube-system"
    static let namePrefix = "bootstrap-token-"

    /// The public part: 6 digits and small letters.
    public let id: String
    public let secret: String
    /// Whether clients may authenticate with it.
    public let authenticates: Bool
    /// Whether the ConfigMap `cluster-info` is signed with it.
    public let signs: Bool
    /// Nil if it never expires.
    public let expiresAt: Timestamp?
    /// The groups of who authenticates with it; nil if one of them is not allowed.
    let groups: [String]?

    /// Nil if the Secret is none of a token, or its name is not that of the token.
    public init?(_ stored: CoreV1.Secret) {
        func text(_ key: String) -> String { String(decoding: stored.data[key] ?? [], as: UTF8.self) }
        id = text("token-id")
        secret = text("token-secret")
        guard stored.type == Self.secretType, !stored.metadata.isBeingDeleted, Self.isPart(id, count: 6),
            !secret.isEmpty, stored.metadata.name == Self.namePrefix + id
        else { return nil }
        authenticates = text("usage-bootstrap-authentication") == "true"
        signs = text("usage-bootstrap-signing") == "true"
        expiresAt = Self.expiry(of: stored)
        groups = Self.groups(text("auth-extra-groups"))
    }

    /// When a Secret of this type expires; nil for never. A time that cannot be read is long past.
    public static func expiry(of stored: CoreV1.Secret) -> Timestamp? {
        let text = String(decoding: stored.data["expiration"] ?? [], as: UTF8.self)
        if text.isEmpty { return nil }
        do throws(TimestampError) { return try Timestamp(parsing: text) } catch { return Timestamp(seconds: 0) }
    }

    public func isValid(now: Timestamp) -> Bool { expiresAt.map { $0 > now } ?? true }

    /// Splits the token of a request; nil if it has another form.
    static func parts(of token: String) -> (id: String, secret: String)? {
        guard token.utf8.count == 6 + 1 + 16 else { return nil }
        let parts = token.split(separator: ".", omittingEmptySubsequences: false).map(String.init)
        guard parts.count == 2, isPart(parts[0], count: 6), isPart(parts[1], count: 16) else { return nil }
        return (parts[0], parts[1])
    }

    private static func isPart(_ text: String, count: Int) -> Bool {
        text.utf8.count == count && text.utf8.allSatisfy(isSmallOrDigit)
    }

    private static func isSmallOrDigit(_ byte: UInt8) -> Bool {
        switch byte {
        case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "0")...UInt8(ascii: "9"): true
        default: false
        }
    }

    private static let group = "system:bootstrappers"

    private static func groups(_ list: String) -> [String]? {
        let further = list.isEmpty ? [] : list.split(separator: ",", omittingEmptySubsequences: false).map(String.init)
        return further.allSatisfy(isAllowed) ? Set(further + [group]).sorted() : nil
    }

    /// Whether tokens may name this group: only those below `system:bootstrappers` are for new nodes.
    public static func isAllowed(group name: String) -> Bool {
        let rest = name.dropFirst(group.utf8.count + 1).utf8
        return name.hasPrefix(group + ":") && (1...256).contains(rest.count)
            && rest.last.map(isSmallOrDigit) == true
            && rest.allSatisfy { isSmallOrDigit($0) || $0 == UInt8(ascii: ":") || $0 == UInt8(ascii: "-") }
    }

    /// The user that a client with the token is; nil if the token is not for authentication.
    func user(now: Timestamp) -> UserInfo? {
        guard authenticates, isValid(now: now), let groups else { return nil }
        return UserInfo(name: "system:bootstrap:\(id)", groups: groups)
    }
}

extension Authenticator {
    /// Returns the Secret of this name in ``BootstrapToken/namespace``; nil if there is none.
    public typealias BootstrapSecrets = @Sendable (_ name: String) async throws -> CoreV1.Secret?

    /// Returns the user of a bootstrap token; nil for other tokens.
    func bootstrapUser(of token: String, now: Timestamp) async throws(Refusal) -> UserInfo? {
        guard let bootstrapSecrets, let parts = BootstrapToken.parts(of: token) else { return nil }
        let stored: CoreV1.Secret?
        do { stored = try await bootstrapSecrets(BootstrapToken.namePrefix + parts.id) } catch {
            throw Refusal(message: "the bootstrap token \(parts.id) cannot be read: \(error)")
        }
        guard let known = stored.flatMap(BootstrapToken.init), known.secret.equalsInConstantTime(parts.secret)
        else { return nil }
        return known.user(now: now)
    }
}
