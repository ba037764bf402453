import ArgumentParser
import CommandSupport
import KubeClient
import Transport

// What the commands that work on any cluster share.

extension Duration {
    /// For a command's `validate()`, whose errors are ArgumentParser's.
    init(validating flag: String, _ text: String) throws(ValidationError) {
        do throws(SettingError) { try self.init(flag: flag, text) } catch {
            throw ValidationError("\(flag) takes a duration such as 30s, not \(text)")
        }
    }
}

extension HTTPAPIClient {
    init(ofCommandWith config: Kubeconfig, agentSuffix: String = "") throws(SettingError) {
        let agent: String = "martlet/\(Martlet.version)\(agentSuffix)"
        do throws(TLSError) { try self.init(ofCommandWith: config, userAgent: agent) } catch {
            throw SettingError("--kubeconfig", "\(error)")
        }
    }
}
