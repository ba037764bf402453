import APIErrors
import Authorization
import Kubernetes
import Registry
import SPDY
import WebSockets
import Wire

/// The streams of a command: channels of the client's WebSocket, whose number is the first byte of each message, and
/// streams of SPDY at the kubelet.
struct CommandStreams: Sendable {
    enum Channel: UInt8 {
        case stdin = 0, stdout, stderr, error, resize
    }

    /// Of a message with the number of a channel that ends.
    private static let endOfChannel: UInt8 = 255

    /// In the order in which the streams are opened.
    let channels: [Channel]

    /// - Parameter query: Of the client's request.
    init(_ query: QueryParameters) {
        let hasTerminal = query.flag("tty")
        var channels: [Channel] = [.error]
        if query.flag("stdin") { channels.append(.stdin) }
        if query.flag("stdout") { channels.append(.stdout) }
        // A terminal has one output.
        if query.flag("stderr"), !hasTerminal { channels.append(.stderr) }
        if hasTerminal { channels.append(.resize) }
        self.channels = channels
    }

    /// What the kubelet gets first.
    var opening: [UInt8] { SPDYFrames.opening(channels.map { "\($0)" }) }

    func stream(_ channel: Channel) -> UInt32? { channels.firstIndex(of: channel).map { UInt32(2 * $0 + 1) } }

    func channel(_ stream: UInt32) -> Channel? {
        let index = Int(stream / 2)
        return stream % 2 == 1 && channels.indices.contains(index) ? channels[index] : nil
    }

    /// Turns the client's messages into the kubelet's frames.
    struct Input {
        private let streams: CommandStreams
        /// The first byte of the present message.
        private var first: UInt8?

        init(_ streams: CommandStreams) { self.streams = streams }

        /// - Parameters:
        ///   - bytes: A part of a message.
        ///   - isFirst: Whether a message begins with it.
        mutating func frames(_ bytes: [UInt8], isFirst: Bool) -> [UInt8] {
            if isFirst { first = bytes.first }
            let rest = isFirst ? Array(bytes.dropFirst()) : bytes
            guard let first, !rest.isEmpty else { return [] }
            let isEnd = first == CommandStreams.endOfChannel
            guard let channel = Channel(rawValue: isEnd ? rest[0] : first), [.stdin, .resize].contains(channel),
                let stream = streams.stream(channel)
            else { return [] }
            return SPDYFrames.data(isEnd ? [] : rest, stream: stream, isLast: isEnd)
        }
    }

    /// Turns the kubelet's frames into messages to the client.
    actor Output: BodyWriter {
        /// The command has ended, and the kubelet has said how.
        struct Finished: Error {}

        private static let statusBytesMax = 65_536

        private let streams: CommandStreams
        private let socket: WebSocketWriter
        private let input: ByteQueue
        private var reader = SPDYFrameReader()
        private var open: Set<UInt32>
        /// A Status in JSON. The client gets it last.
        private var status: [UInt8] = []

        init(_ streams: CommandStreams, _ socket: WebSocketWriter, input: ByteQueue) {
            (self.streams, self.socket, self.input) = (streams, socket, input)
            open = Set([.stdout, .stderr, .error].compactMap(streams.stream))
        }

        /// Tells the client that the command begins, by an empty message.
        func begin() async throws {
            let first = [Channel.stdout, .stderr].first { streams.stream($0) != nil } ?? .error
            try await socket.send([first.rawValue])
        }

        func write(_ bytes: [UInt8]) async throws {
            for part in try reader.parts(of: bytes) {
                switch part {
                case .ping(let payload): await input.write(SPDYFrames.pong(payload))
                case .opened: break
                case .end(let stream): open.remove(stream)
                case .data(let data, let stream):
                    guard let channel = streams.channel(stream) else { break }
                    if channel == .error {
                        status += data.prefix(Self.statusBytesMax - status.count)
                    } else {
                        try await socket.send([channel.rawValue] + data)
                    }
                }
            }
            if open.isEmpty { throw Finished() }
        }

        /// Sends the command's status.
        func end() async throws {
            if status.isEmpty {
                let isOver = streams.stream(.error).map { !open.contains($0) } ?? false
                let status =
                    isOver
                    ? MetaV1.Status { $0.status = "Success" }
                    : APIError.internalError("the connection to the kubelet ended before the command").status
                self.status = ObjectCodec.encode(status.tree, .json)
            }
            try await socket.send([Channel.error.rawValue] + status)
        }
    }
}
