import Wire

/// When the audit log begins a new file, and which old files are kept.
package struct AuditLogRotation: Sendable {
    /// Bytes of a file; 0 for any number.
    var bytesMax: Int
    /// Old files; 0 for any number.
    var backupsMax: Int
    /// Days for which old files are kept; 0 for ever.
    package var daysMax: Int
    /// Whether old files are compressed.
    var compresses: Bool
    private static let compressedSuffix = ".gz"

    package init(bytesMax: Int = 0, backupsMax: Int = 0, daysMax: Int = 0, compresses: Bool = false) {
        self.bytesMax = bytesMax
        self.backupsMax = backupsMax
        self.daysMax = daysMax
        self.compresses = compresses
    }

    /// Whether a line goes to a new file. One that is larger than a file may be gets its own.
    func isDue(fileBytes: Int, lineBytes: Int) -> Bool {
        bytesMax > 0 && fileBytes > 0 && fileBytes + lineBytes > bytesMax
    }

    /// Returns the name of an old file: `audit-2026-12-21T13-00-00.000.log` for `audit.log`.
    static func backup(of name: String, at time: Timestamp) -> String {
        let (stem, suffix) = parts(of: name)
        return stem + stamp(time) + suffix
    }

    /// Returns the old files to remove.
    ///
    /// - Parameter names: All files of the directory.
    func expired(_ names: [String], of name: String, at time: Timestamp) -> [String] {
        let stem = Self.parts(of: name).stem
        let backups = names.filter { Self.isBackup($0, of: name) }.sorted { $1 < $0 }
        let oldest = stem + Self.stamp(Timestamp(seconds: time.seconds - Int64(daysMax) * 86_400))
        return backups.enumerated().filter { index, backup in
            backupsMax > 0 && index >= backupsMax || daysMax > 0 && backup < oldest
        }.map(\.element)
    }

    /// Returns the old files to compress.
    func uncompressed(_ names: [String], of name: String) -> [String] {
        guard compresses else { return [] }
        return names.filter { Self.isBackup($0, of: name) && !$0.hasSuffix(Self.compressedSuffix) }
    }

    private static func isBackup(_ other: String, of name: String) -> Bool {
        let (stem, suffix) = parts(of: name)
        let other = other.hasSuffix(compressedSuffix) ? other.dropLast(compressedSuffix.count) : other[...]
        guard other.hasPrefix(stem), other.hasSuffix(suffix), other.utf8.count > stem.utf8.count + suffix.utf8.count
        else { return false }
        return isStamp(other.dropFirst(stem.count).dropLast(suffix.count))
    }

    /// The parts of a name before and after the time of a backup.
    private static func parts(of name: String) -> (stem: String, suffix: String) {
        guard let dot = name.lastIndex(of: ".") else { return (name + "-", "") }
        return (name[..<dot] + "-", String(name[dot...]))
    }

    /// `2026-12-21T13-00-00.000`
    private static func stamp(_ time: Timestamp) -> String {
        String(time.rfc3339Micro.prefix(23).replacing(":", with: "-"))
    }

    private static func isStamp(_ text: Substring) -> Bool {
        let pattern = "0000-00-00T00-00-00.000"
        return text.count == pattern.count
            && zip(text.runes, pattern.runes).allSatisfy { $1 == "0" ? $0.isASCII && $0.isNumber : $0 == $1 }
    }
}
