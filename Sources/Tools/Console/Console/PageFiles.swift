import CConsolePage
import FoundationEssentials

/// The static files of the page.
struct PageFiles: Sendable {
    /// The media types by the ends of names.
    private static let mediaTypes = [
        "css": "text/css; charset=utf-8", "html": "text/html; charset=utf-8", "js": "text/javascript; charset=utf-8",
        "svg": "image/svg+xml",
    ]

    private let folder: String?
    private let files: [String: [UInt8]]

    /// - Parameter folder: The folder to read from at each request, for the development of the page; nil for the
    ///   files in the program.
    init(folder: String?) {
        self.folder = folder
        var files: [String: [UInt8]] = [:]
        var index = 0
        while let file = unsafe console_file_at(index) {
            let name = unsafe String(cString: file.pointee.name)
            unsafe files[name] = Array(UnsafeBufferPointer(start: file.pointee.bytes, count: file.pointee.size))
            index += 1
        }
        self.files = files
    }

    /// The names of the files in the program.
    var names: [String] { files.keys.sorted() }

    /// Returns a file and its media type; nil if there is none at the path.
    func file(at path: String) -> (bytes: [UInt8], mediaType: String)? {
        let name = path == "/" ? "index.html" : String(path.dropFirst())
        guard let mediaType = Self.mediaTypes[String(name.split(separator: ".").last ?? "")] else { return nil }
        guard let folder else { return files[name].map { ($0, mediaType) } }
        guard !name.contains(".."), let data = FileManager.default.contents(atPath: "\(folder)/\(name)") else {
            return nil
        }
        return ([UInt8](data), mediaType)
    }
}
