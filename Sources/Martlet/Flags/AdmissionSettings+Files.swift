import Posix
import Registry
import Webhooks
import Wire

extension AdmissionSettings {
    /// Reads the file of `--admission-control-config-file`, and those that it names.
    ///
    /// - Parameter path: Absolute.
    /// - Returns: Warnings for the log.
    mutating func configure(file path: String) throws(Problem) -> [String] {
        let directory = path.dropLast { $0 != "/" }
        let warnings = try configure(Self.read(path)) { (inner) throws(Problem) in
            try Self.read(inner.hasPrefix("/") ? inner : directory + inner)
        }
        if let kubeconfig = imagePolicy?.kubeconfigPath {
            do { imagePolicyBackend = try HTTPImagePolicyBackend(kubeconfigPath: kubeconfig) } catch {
                throw Problem(flag: "admission-control-config-file", problem: "imagePolicy.kubeConfigFile: \(error)")
            }
        }
        return warnings
    }

    private static func read(_ path: String) throws(Problem) -> Value {
        do { return try Value(yaml: Files.read(path)) } catch {
            throw Problem(flag: "admission-control-config-file", problem: "\(path): \(error)")
        }
    }
}
