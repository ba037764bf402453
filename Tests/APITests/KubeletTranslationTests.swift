@testable import Registry
import Authorization
import SPDY
import Testing
import WebSockets

@testable import API

@Suite("For kubelets that know only SPDY")
struct KubeletTranslationTests {
    /// A frame as clients send it.
    private func frame(_ payload: [UInt8], opcode: UInt8 = 2, isFinal: Bool = true) -> [UInt8] {
        let mask: [UInt8] = [1, 2, 3, 4]
        let length: [UInt8] =
            payload.count < 126
            ? [0x80 | UInt8(payload.count)] : [0x80 | 126, UInt8(payload.count >> 8), UInt8(payload.count & 0xFF)]
        return [(isFinal ? 0x80 : 0) | opcode] + length + mask + payload.enumerated().map { $1 ^ mask[$0 % 4] }
    }

    @Test("a client's messages are read in parts, however they arrive", arguments: [1, 2, 7, 1000])
    func messages(bytesAtOnce: Int) throws {
        let long = [UInt8](repeating: 7, count: 300)
        let sent =
            frame([0, 1], isFinal: false) + frame([9], opcode: 9) + frame([2], opcode: 0) + frame([]) + frame(long)
            + frame([3, 0xE8], opcode: 8)
        var input = WebSocketInput()
        var (messages, others): ([[UInt8]], [WebSocketInput.Part]) = ([], [])
        for start in stride(from: 0, to: sent.count, by: bytesAtOnce) {
            for part in try input.parts(of: Array(sent[start..<min(start + bytesAtOnce, sent.count)])) {
                guard case .data(let bytes, let isFirst) = part else {
                    others.append(part)
                    continue
                }
                if isFirst { messages.append([]) }
                messages[messages.count - 1] += bytes
            }
        }
        #expect(messages == [[0, 1, 2], long])
        #expect(others == [.ping([9]), .close([3, 0xE8])])
        var other = WebSocketInput()
        #expect(throws: WebSocketInput.Malformed.self) { try other.parts(of: [0x82, 1, 0]) }
    }

    @Test("streams are opened in one go, with headers that need no dictionary")
    func opening() {
        let parts: [[UInt8]] = [
            [0x80, 3, 0, 1, 0, 0, 0, 49, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0x78, 1],
            [0, 27, 0, 0xE4, 0xFF, 0, 0, 0, 1, 0, 0, 0, 10], Array("streamtype".utf8), [0, 0, 0, 5],
            Array("error".utf8), [0, 0, 0, 0xFF, 0xFF],
            [0x80, 3, 0, 1, 0, 0, 0, 47, 0, 0, 0, 3, 0, 0, 0, 0, 0, 0],
            [0, 27, 0, 0xE4, 0xFF, 0, 0, 0, 1, 0, 0, 0, 10], Array("streamtype".utf8), [0, 0, 0, 5],
            Array("stdin".utf8), [0, 0, 0, 0xFF, 0xFF],
        ]
        #expect(SPDYFrames.opening(["error", "stdin"]) == Array(parts.joined()))
    }

    @Test("a kubelet's frames are read in parts, however they arrive", arguments: [1, 3, 1000])
    func frames(bytesAtOnce: Int) throws {
        let reply: [UInt8] = [0x80, 3, 0, 2, 0, 0, 0, 4, 0, 0, 0, 1]
        let reset: [UInt8] = [0x80, 3, 0, 3, 0, 0, 0, 8, 0, 0, 0, 7, 0, 0, 0, 5]
        let sent =
            reply + SPDYFrames.data([1, 2, 3], stream: 5) + SPDYFrames.pong([0, 0, 0, 2])
            + SPDYFrames.data([], stream: 5, isLast: true) + reset
        var reader = SPDYFrameReader()
        var (data, others): ([UInt8], [SPDYFrameReader.Part]) = ([], [])
        for start in stride(from: 0, to: sent.count, by: bytesAtOnce) {
            for part in try reader.parts(of: Array(sent[start..<min(start + bytesAtOnce, sent.count)])) {
                if case .data(let bytes, 5) = part { data += bytes } else { others.append(part) }
            }
        }
        #expect(data == [1, 2, 3])
        #expect(others == [.ping([0, 0, 0, 2]), .end(stream: 5), .end(stream: 7)])
    }

    @Test("input goes to the streams that are open, and ends when the client says so")
    func input() {
        let streams = CommandStreams(QueryParameters("stdin=true&stdout=true&stderr=true&command=a"))
        #expect(streams.channels == [.error, .stdin, .stdout, .stderr])
        #expect(CommandStreams(QueryParameters("stdout=1&stderr=1&tty=1")).channels == [.error, .stdout, .resize])
        var input = CommandStreams.Input(streams)
        #expect(input.frames([0, 65], isFirst: true) == SPDYFrames.data([65], stream: 3))
        #expect(input.frames([66], isFirst: false) == SPDYFrames.data([66], stream: 3))
        #expect(input.frames([4, 65], isFirst: true) == [])
        #expect(input.frames([1, 65], isFirst: true) == [])
        #expect(input.frames([255, 0], isFirst: true) == SPDYFrames.data([], stream: 3, isLast: true))
    }
}
