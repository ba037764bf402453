import Glibc
import Posix
import Testing

@testable import SetupFiles

@Suite("How martlet setup changes the user's files")
struct SetupFilesTests {
    private func inDirectory(_ body: (String) async throws -> Void) async throws {
        let directory: String = Files.resolved(try Files.makeTemporaryDirectory(prefix: "setup-files"))
        try await body(directory)
        try Files.removeDirectory(directory)
    }

    private func write(_ text: String, to path: String) throws {
        try Files.makeDirectory(Files.directory(of: path), sync: .skipped)
        try Files.write(Array(text.utf8), to: path, sync: .skipped)
    }

    private func text(_ path: String) throws -> String { String(decoding: try Files.read(path), as: UTF8.self) }

    private func shared(_ path: String) -> SharedFile { SharedFile(path) { $0.hasPrefix("own ") } }

    private func addLink(_ path: String, to target: String) throws(FileError) {
        guard unsafe symlink(target, path) == 0 else { throw FileError("link", path) }
    }

    @Test(arguments: [
        ("", "own 1\n", ""), ("a\n", "a\nown 1\n", "a\n"), ("a\nb", "a\nown 1\nb", "a\nb"),
        ("a\r\n\n\n", "a\r\n\n\nown 1\n", "a\r\n\n\n"), ("a\nown 2\nb\nown 3\n", "a\nown 1\nb\n", "a\nb\n"),
        ("a\nown 2", "a\nown 1\n", "a\n"), ("nasown 2\n", "nasown 2\nown 1\n", "nasown 2\n"),
    ])
    func changesOnlyItsOwnLines(before: String, during: String, after: String) async throws {
        try await inDirectory { root in
            let path: String = root + "/hosts"
            try write(before, to: path)
            for _ in 1...2 { try shared(path).setOwnLines(["own 1"]) }
            #expect(try text(path) == during)
            try shared(path).setOwnLines([])
            #expect(try text(path) == after)
        }
    }

    /// The mode and the owner belong to the inode, which the hard link shares.
    @Test func keepsTheInodeAndItsLinks() async throws {
        try await inDirectory { root in
            try Files.write([0xE9, 0x0A], to: root + "/real", sync: .skipped)
            let status: Int32 = unsafe link(root + "/real", root + "/hard")
            try #require(status == 0)
            try addLink(root + "/hosts", to: "real")
            try shared(root + "/hosts").setOwnLines(["own 1"])
            let expected: [UInt8] = [0xE9, 0x0A] + Array("own 1\n".utf8)
            #expect(try Files.read(root + "/hard") == expected)
            #expect(Files.resolved(root + "/hosts") == root + "/real")
        }
    }

    @Test(arguments: ["missing", "directory", "directory/utf-16"])
    func editsOnlyText(name: String) async throws {
        try await inDirectory { root in
            try write("a\0\n\0", to: root + "/directory/utf-16")
            #expect(throws: Refusal.self) { try shared("\(root)/\(name)").setOwnLines(["own 1"]) }
        }
    }

    @Test(arguments: [("pods", true), ("pods/1/volume", true), ("pods-2", false)])
    func deletesNothingAboveAMount(point: String, isRefused: Bool) async throws {
        try await inDirectory { root in
            for name in ["pki/key", "pods/1/volume/data"] { try write("", to: "\(root)/big disk/\(name)") }
            try addLink(root + "/kubelet", to: "big disk")
            let mounts = try MountTable(text: #"sda \#(root)/big\040disk/\#(point) ext4 rw 0 0"#)
            let paths: [String] = [root + "/kubelet/pki", root + "/kubelet/pods"]
            if isRefused {
                await #expect(throws: Refusal.self) { try await Deletion.delete(paths, mounts: mounts) }
            } else {
                try await Deletion.delete(paths, mounts: mounts)
            }
            #expect(try Files.names(in: root + "/kubelet").count == (isRefused ? 2 : 0))
        }
    }

    @Test func keepsTheTargetsOfLinks() async throws {
        try await inDirectory { root in
            for name in ["photos/1", "own/file"] { try write("", to: "\(root)/\(name)") }
            for name in ["own/inside", "link"] { try addLink("\(root)/\(name)", to: root + "/photos") }
            let mounts: MountTable = try MountTable.read()
            await #expect(throws: Refusal.self) { try await Deletion.delete([root + "/link/"], mounts: mounts) }
            try await Deletion.delete(["own", "link", "missing/file"].map { "\(root)/\($0)" }, mounts: mounts)
            #expect(try Files.names(in: root) == ["photos"])
            #expect(Files.exists(root + "/photos/1"))
        }
    }

    @Test(arguments: ["", "sda", "sda relative ext4 rw 0 0"])
    func takesNoUnknownMountTableForEmpty(text: String) {
        #expect(throws: Refusal.self) { try MountTable(text: text) }
    }
}
