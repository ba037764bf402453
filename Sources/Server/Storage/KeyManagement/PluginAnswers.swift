import GRPC

/// The methods of `v2.KeyManagementService`, which a plugin serves.
enum PluginMethod: String {
    case status = "Status"
    case encrypt = "Encrypt"
    case decrypt = "Decrypt"

    var path: String { "/v2.KeyManagementService/\(rawValue)" }
}

/// The plugin's own state.
struct PluginStatus: Equatable {
    var version = ""
    var health = ""
    /// The key with which it encrypts now.
    var keyID = ""

    init(version: String, health: String, keyID: String) {
        (self.version, self.health, self.keyID) = (version, health, keyID)
    }

    init(_ message: [UInt8]) throws(FieldReader.Failure) {
        var reader = FieldReader(message)
        while let field = try reader.next() {
            switch field.number {
            case 1: version = try reader.text(field)
            case 2: health = try reader.text(field)
            case 3: keyID = try reader.text(field)
            default: break
            }
        }
    }
}

extension DataKeySource {
    /// Reads the answer to ``PluginMethod/encrypt``.
    init(ofSeed message: [UInt8]) throws(FieldReader.Failure) {
        self.init(keyID: "", encrypted: [])
        var reader = FieldReader(message)
        while let field = try reader.next() {
            switch field.number {
            case 1: encrypted = try reader.array(field)
            case 2: keyID = try reader.text(field)
            case 3: try reader.readEntry(field, into: &annotations)
            default: break
            }
        }
    }

    /// The request of ``PluginMethod/decrypt``.
    func request(uid: String) -> [UInt8] {
        var writer = FieldWriter()
        writer.add(1, encrypted)
        writer.add(2, uid)
        writer.add(3, keyID)
        writer.add(4, annotations)
        return writer.bytes
    }
}
