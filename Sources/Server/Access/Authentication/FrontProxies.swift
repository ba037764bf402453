import Encodings

/// Proxies that name the users of requests in header fields. They prove who they are with a certificate of a CA of their
/// own.
///
/// - Source: apiserver/pkg/authentication/request/headerrequest.
public struct FrontProxies: Sendable {
    /// The common names of their certificates; empty for any.
    public var allowedNames: [String]
    /// Fields with the user's name, of which the first one with a value counts.
    public var userFields: [String]
    public var uidFields: [String]
    public var groupFields: [String]
    /// Beginnings of fields, whose rest is a key of the user's extra attributes.
    public var extraPrefixes: [String]

    public init(
        allowedNames: [String] = [], userFields: [String] = [], uidFields: [String] = [], groupFields: [String] = [],
        extraPrefixes: [String] = []
    ) {
        self.allowedNames = allowedNames
        self.userFields = userFields
        self.uidFields = uidFields
        self.groupFields = groupFields
        self.extraPrefixes = extraPrefixes
    }

    /// The fields in which this server names users to extension API servers, and the name of its certificate.
    public static let standard = FrontProxies(
        allowedNames: ["front-proxy-client"], userFields: ["X-Remote-User"], uidFields: ["X-Remote-Uid"],
        groupFields: ["X-Remote-Group"], extraPrefixes: ["X-Remote-Extra-"])

    /// Returns the user whom a request's header names; nil if it names none, or if the proxy is not allowed to.
    ///
    /// - Parameters:
    ///   - proxy: The common name of the proxy's certificate.
    ///   - header: The fields of the request.
    public func user(namedBy proxy: String, _ header: some Sequence<(name: String, value: String)>) -> UserInfo? {
        guard allowedNames.isEmpty || allowedNames.contains(proxy) else { return nil }
        let fields = header.map { (name: $0.name.lowercased(), value: $0.value) }
        func first(_ names: [String]) -> String {
            names.lazy.map { $0.lowercased() }.compactMap { name in
                // Of a repeated field, the first value counts.
                fields.first { $0.name == name }.flatMap { $0.value.isEmpty ? nil : $0.value }
            }.first ?? ""
        }
        let name = first(userFields)
        guard !name.isEmpty else { return nil }
        var user = UserInfo(name: name, uid: first(uidFields))
        user.groups = groupFields.map { $0.lowercased() }.flatMap { name in
            fields.filter { $0.name == name && !$0.value.isEmpty }.map(\.value)
        }
        for prefix in extraPrefixes.map({ $0.lowercased() }) {
            for field in fields where field.name.hasPrefix(prefix) {
                let key = field.name.dropFirst(prefix.count)
                let bytes = PercentEncoding.decodeStrictly(key)
                let plain = bytes.flatMap { String(validating: $0, as: UTF8.self) } ?? String(key)
                user.extra[plain, default: []].append(field.value)
            }
        }
        return user.authenticated
    }
}
