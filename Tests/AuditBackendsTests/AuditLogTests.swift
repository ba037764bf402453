import Audit
import Authentication
import Authorization
import Foundation
import Posix
import Synchronization
import TemporaryFiles
import Testing
import Transport
import Wire

@testable import AuditBackends

@Suite("The audit log's file")
struct AuditLogTests {
    private let time = Timestamp(seconds: 1_800_000_000)

    /// An event of a request for `/`.
    private func event(_ id: String) -> AuditEvent {
        let asked = Attributes(user: UserInfo(name: "alice"), verb: "get", path: "/")
        return AuditEvent(level: .metadata, id: id, requestURI: "/", asked, by: asked.user, received: time)
    }

    private func writer(
        _ path: String, _ mode: AuditLogWriter.Mode = .blocking, eventsMax: Int = 10_000,
        report: @escaping @Sendable (String) -> Void = { _ in }
    ) throws -> AuditLogWriter {
        var settings = AuditSettings.Log()
        settings.mode = mode
        settings.eventsMax = eventsMax
        let file = try AuditLogFile(path, AuditLogRotation()) { [time] in time }
        return AuditLogWriter(file, settings, report: report)
    }

    @Test("has each event when its request goes on")
    func writing() async throws {
        let directory = TemporaryDirectory()
        let path = directory.path + "/logs/audit.log"
        let writer = try writer(path)
        func ids() throws -> [Value?] {
            try String(contentsOfFile: path, encoding: .utf8).split(separator: "\n").map { line in
                guard case .map(let fields) = try Value(json: Array(line.utf8)) else { return nil }
                return fields["auditID"]
            }
        }
        for number in 1...3 {
            #expect(await writer.write(event("\(number)")))
            #expect(try ids().last == .string("\(number)"))
        }
        writer.enqueue(event("4"))
        await writer.flush()
        #expect(try ids() == ["1", "2", "3", "4"].map { .string($0) })
        let mode = try FileManager.default.attributesOfItem(atPath: path)[.posixPermissions] as? Int
        #expect(mode == 0o600)
    }

    @Test("is replaced before it is too large, and the oldest go")
    func rotation() async throws {
        let directory = TemporaryDirectory()
        let clock = Mutex(time.seconds)
        var file = try AuditLogFile(
            directory.path + "/audit.log", AuditLogRotation(bytesMax: 10, backupsMax: 2, daysMax: 0)
        ) {
            Timestamp(
                seconds: clock.withLock {
                    $0 += 1; return $0
                })
        }
        for line in ["12345\n", "6789\n", "longer than a file\n", "a\n", "bcdefghij\n"] {
            if try file.write(Array(line.utf8)) { try file.oldFiles?.tidy() }
        }
        file.close()
        let names = try FileManager.default.contentsOfDirectory(atPath: directory.path).sorted()
        let texts = try names.map { try String(contentsOfFile: "\(directory.path)/\($0)", encoding: .utf8) }
        #expect(
            names == ["audit-2027-01-15T08-00-05.000.log", "audit-2027-01-15T08-00-07.000.log", "audit.log"])
        #expect(texts == ["longer than a file\n", "a\n", "bcdefghij\n"])
    }

    @Test("is compressed when there is a new file, and counted with the others")
    func compression() throws {
        let directory = TemporaryDirectory()
        let rotation = AuditLogRotation(bytesMax: 10, backupsMax: 1, daysMax: 0, compresses: true)
        var file = try AuditLogFile(directory.path + "/audit.log", rotation) { [time] in time }
        for line in ["12345678\n", "abcdefgh\n"] { _ = try file.write(Array(line.utf8)) }
        try file.oldFiles?.tidy()
        try file.oldFiles?.tidy()
        file.close()
        let backup = "audit-2027-01-15T08-00-00.000.log.gz"
        #expect(try FileManager.default.contentsOfDirectory(atPath: directory.path).sorted() == [backup, "audit.log"])
        let compressed = try Files.read("\(directory.path)/\(backup)")
        #expect(try GzippedMessage.expand(compressed, upTo: 100) == Array("12345678\n".utf8))
        #expect(rotation.expired([backup, "audit-2027-01-16T08-00-00.000.log"], of: "audit.log", at: time) == [backup])
    }

    @Test("is kept for some days; files of others stay")
    func age() {
        let day = { (number: Int) in "audit-2027-01-\(number)T08-00-00.000.log" }
        let names = ["audit.log", "audit-old.log", "other-2026-01-01T00-00-00.000.log", day(10), day(12), day(14)]
        let rotation = AuditLogRotation(bytesMax: 1, backupsMax: 0, daysMax: 4)
        #expect(rotation.expired(names, of: "audit.log", at: time) == [day(10)])
        #expect(AuditLogRotation().expired(names, of: "audit.log", at: time) == [])
    }

    @Test("that cannot be written refuses requests only if it is strict")
    func failure() async throws {
        let problems = Mutex<[String]>([])
        for mode in AuditLogWriter.Mode.allCases {
            let writer = try writer("/dev/full", mode) { problem in problems.withLock { $0.append(problem) } }
            for _ in 1...3 { #expect(await writer.write(event("a")) == (mode != .strict)) }
            await writer.flush()
            #expect(writer.losses.map(\.events) == [3])
        }
        let problem = "events are missing in the audit log: cannot write /dev/full: No space left on device"
        #expect(problems.withLock { $0 } == [problem, problem, problem])
    }

    /// A log that is stalled in the first event until the test reads it.
    private final class StalledPipe {
        private let directory = TemporaryDirectory()
        private let reader: Int32
        /// More than a pipe holds, with pages of any size.
        static let longID = String(repeating: "a", count: 2 << 20)

        var path: String { directory.path + "/pipe" }

        init() throws {
            let path = directory.path + "/pipe"
            try #require(unsafe mkfifo(path, 0o600) == 0)
            reader = unsafe open(path, O_RDWR)
        }

        deinit { close(reader) }

        /// Returns when the writer has begun.
        func readFirstByte() throws {
            var byte: UInt8 = 0
            try #require(unsafe read(reader, &byte, 1) == 1)
        }

        func readLines(_ count: Int) throws -> [String] {
            var text: [UInt8] = []
            var bytes = [UInt8](repeating: 0, count: 65_536)
            var linesLeft = count
            while linesLeft > 0 {
                let size = unsafe read(reader, &bytes, bytes.count)
                try #require(size > 0)
                linesLeft -= bytes[..<size].count { $0 == UInt8(ascii: "\n") }
                text += bytes[..<size]
            }
            return text.split(separator: UInt8(ascii: "\n")).map { String(decoding: $0, as: UTF8.self) }
        }
    }

    @Test(
        "that is stalled keeps requests waiting, fails those that are cancelled, and buffers only some of their events",
        arguments: [AuditLogWriter.Mode.blocking, .strict])
    func stall(mode: AuditLogWriter.Mode) async throws {
        let pipe = try StalledPipe()
        let problems = Mutex<[String]>([])
        let writer = try writer(pipe.path, mode, eventsMax: 1) { problem in problems.withLock { $0.append(problem) } }
        writer.enqueue(event(StalledPipe.longID))
        try pipe.readFirstByte()
        let patient = (1...3).map { _ in Task { await writer.write(event("patient")) } }
        for id in ["kept", "dropped"] {
            let request = Task { await writer.write(event(id)) }
            request.cancel()
            #expect(await !request.value)
        }
        #expect(writer.losses.map(\.events) == [1])
        #expect(problems.withLock { $0.count { $0.hasPrefix("requests time out") } } == 1)
        let lines = try pipe.readLines(5).dropFirst()
        for request in patient { #expect(await request.value) }
        #expect(lines.count { $0.contains("patient") } == 3 && lines.count { $0.contains("kept") } == 1)
    }

    @Test("that works lets a cancelled request go on")
    func cancellation() async throws {
        let writer = try writer("/dev/null")
        let request = Task { await writer.write(event("a")) }
        request.cancel()
        #expect(await request.value)
    }

    @Test("goes on where it is, and after who moved it away")
    func continuation() throws {
        let directory = TemporaryDirectory()
        let path = directory.path + "/audit.log"
        try "a torn li".write(toFile: path, atomically: true, encoding: .utf8)
        var file = try AuditLogFile(path, AuditLogRotation(bytesMax: 20)) { [time] in time }
        _ = try file.write(Array("whole\n".utf8))
        #expect(try String(contentsOfFile: path, encoding: .utf8) == "a torn li\nwhole\n")
        try FileManager.default.moveItem(atPath: path, toPath: directory.path + "/moved")
        let isNew = try file.write(Array("the next\n".utf8))
        #expect(isNew)
        #expect(try String(contentsOfFile: path, encoding: .utf8) == "the next\n")
        file.close()
    }
}
