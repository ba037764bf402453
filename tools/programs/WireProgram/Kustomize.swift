import CommandSupport
import FoundationEssentials
import Glibc
import Posix
import Wire

/// Renders a kustomization as `kubectl apply -k` does: completely, with its remote bases.
enum Kustomize {
    static let fileNames: Set<String> = ["kustomization.yaml", "kustomization.yml", "Kustomization"]
    private static let timeout: Duration = .seconds(300)

    static func isKustomization(_ path: String) -> Bool {
        path != "-" && fileNames.contains { Files.isFile("\(path)/\($0)") }
    }

    /// - Parameter path: A directory, or the URL of one in a git repository.
    static func render(_ path: String) async throws -> [UInt8] {
        let target = Files.exists(path) || path.hasPrefix("-") ? Files.absolute(path) : path
        for command in [["kustomize", "build"], ["kubectl", "kustomize"]] {
            do {
                let (status, output) = try await ChildProcess.output(
                    of: command + [target],
                    environment: ProcessInfo.processInfo.environment.map { "\($0)=\($1)" }, readsInput: false,
                    bytesMax: Documents.fileBytesMax, timeout: timeout)
                guard status == 0 else {
                    throw CommandError(.data, "\(path): \(command[0]) exited with status \(status)")
                }
                return output
            } catch let error as FileError {
                // A directory on the PATH that cannot be searched gives EACCES.
                guard error.code == ENOENT || error.code == EACCES else {
                    throw CommandError(.noInput, "\(path): \(error)")
                }
            }
        }
        throw CommandError(.noInput, "\(path) is a kustomization: put kustomize or kubectl on the PATH")
    }
}
