import ArgumentParser
import ControlPlane
import KubeClient
import Transport
import Wire

// What the commands that work on any cluster share.

extension Duration {
    init(flag: String, _ text: String) throws {
        guard let parsed = try? GoDuration(parsing: text), parsed.nanoseconds >= 0 else {
            throw ValidationError("\(flag) takes a duration such as 30s, not \(text)")
        }
        self = parsed.duration
    }
}

extension HTTPAPIClient {
    init(ofCommandWith config: Kubeconfig) throws(SettingError) {
        do throws(TLSError) { try self.init(config, userAgent: "martlet/\(Martlet.version)") } catch {
            throw SettingError("--kubeconfig", "\(error)")
        }
    }
}
