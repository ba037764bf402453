import Glibc
import Posix

// The files of a command whose objects go to a cluster. The name alone decides, never the content, so that a damaged or
// encrypted manifest is an error.
//
// Source: ExpandPathsToFileVisitors in resource/visitor.go of cli-runtime.

extension ObjectFiles {
    /// kubectl's, and those for the output of `encode`.
    private static let manifestSuffixes: [String] = [".yaml", ".yml", ".json", ".pb", ".bin", ".pb.gz", ".bin.gz"]

    /// Returns a file, or the manifests in a directory in kubectl's order. Each counts as named.
    ///
    /// - Parameter entering: Gets each directory and the names of its entries, and may reject it.
    package mutating func manifests(
        at path: String, isRecursive: Bool, entering: (_ directory: String, _ names: [String]) throws -> Void
    ) throws -> [InputFile] {
        guard path != "-", Files.isDirectory(path) else { return [InputFile(path)] }
        let names: [String]
        do throws(FileError) { names = try Files.names(in: path).sorted { $0 < $1 } } catch { throw InputError(error) }
        try entering(path, names)
        var files: [InputFile] = []
        for name in names {
            let entry: String = path.hasSuffix("/") ? path + name : "\(path)/\(name)"
            let type: mode_t? = try Self.type(of: entry)
            if type == S_IFDIR, isRecursive {
                files += try manifests(at: entry, isRecursive: true, entering: entering)
            } else if Files.isDirectory(entry) {
                skipped.add(type == S_IFDIR ? .subdirectory : .linkToDirectory)
            } else if Self.manifestSuffixes.contains(where: name.hasSuffix) {
                // Reading a pipe or a device may never end.
                guard Files.isFile(entry) || !Files.exists(entry) else {
                    throw InputError("\(entry) is not a regular file: remove it, or name it to read it")
                }
                files.append(InputFile(entry))
            } else if type == nil, isRecursive, name.hasReplacedBytes {
                throw InputError("\(entry) may be a directory, but its name is not UTF-8: rename it")
            } else {
                skipped.add(.otherExtension)
            }
        }
        return files
    }

    static func reasonToSkip(manifestMember path: String) -> SkippedFiles.Reason? {
        // The tar of macOS stores a file's attributes as a member of this name.
        if path.split(separator: "/").last?.hasPrefix("._") == true { return .hidden }
        return manifestSuffixes.contains(where: path.hasSuffix) ? nil : .otherExtension
    }
}
