import CommandSupport
import ControlPlane
import Encodings
import Transport
import Wire

/// Where ``EtcdProgram`` lets ``APIServerProgram`` keep its store.
struct StoreLocation {
    static let path = "/martlet/store"

    let directory: String
    let isDurable: Bool

    init(directory: String, isDurable: Bool) { (self.directory, self.isDurable) = (directory, isDurable) }

    var json: String {
        let fields: [(key: String, value: Value)] = [
            ("directory", .string(directory)), ("durable", .bool(isDurable)),
        ]
        return String(decoding: Value.map(ValueMap(fields)).json, as: UTF8.self)
    }

    /// Asks the program at a URL. Returns nil if it is a real etcd.
    ///
    /// - Throws: ``SettingError`` if there is none.
    init?(at text: String) async throws {
        let flag = "--etcd-servers"
        // The program of the same folder has one address without TLS.
        guard !text.contains(","), WebURL(text)?.scheme == "http" else { return nil }
        let url = try EtcdProgram.address(in: text, flag: flag)
        let client = try HTTPClient(HTTPClientConfiguration(host: url.host, port: url.port, tls: nil))
        let answer: Value
        do {
            let response = try await Self.ask(client)
            let body = try await response.body.collect(upTo: Self.bytesMax)
            guard response.status == 200 else {
                client.retire()
                return nil
            }
            answer = try Value(json: body)
        } catch { throw SettingError(flag, "\(text) gave no answer that can be used: \(error)", isTemporary: true) }
        client.retire()
        guard case .map(let map) = answer,
            case .string(let directory)? = map["directory"], case .bool(let isDurable)? = map["durable"]
        else {
            throw SettingError(
                flag, "\(text) is not the program etcd that belongs to this one, which has its own store")
        }
        self.init(directory: directory, isDurable: isDurable)
    }

    /// Waits for the program to listen: fabric8's JUnit extension starts both programs at the same time.
    private static func ask(_ client: HTTPClient) async throws -> HTTPClientResponse {
        let deadline = ContinuousClock.now + EtcdSettings.patience
        while true {
            do { return try await client.send(HTTPClientRequest(.get, path)) } catch {
                guard ContinuousClock.now < deadline else { throw error }
            }
            try await Task.sleep(for: .milliseconds(100))
        }
    }

    private static let bytesMax = 65_536
}
