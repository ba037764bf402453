import Joining
import NIOCore
import PKI
import Transport

/// An incoming connection from another member, or from a node that wants to join. Used on the network's loop
/// only.
final class IncomingPeerConnection: @unchecked Sendable {
    private enum State {
        case unknown(deadline: NIODeadline)
        case member(name: String)
        case joining(deadline: NIODeadline)
        case ended
    }

    private let loop: PeerLoop
    private var channel: FrameChannel?
    private var state: State
    private var conversation: AdmittingMember?
    private var deciding: Task<Void, Never>?
    /// When the last keepalive was sent.
    private var lastSign = NIODeadline.now()

    init(loop: PeerLoop) {
        self.loop = loop
        state = .unknown(deadline: .now() + TimeAmount(loop.limits.connectTimeout))
    }

    func begin(_ channel: FrameChannel) { self.channel = channel }

    private var address: String { channel?.remoteAddress ?? "unknown" }

    func close() {
        state = .ended
        deciding?.cancel()
        channel?.close()
    }

    func tick(now: NIODeadline) {
        guard let channel else { return }
        switch state {
        case .ended: return
        case .unknown(let deadline), .joining(let deadline):
            if deadline <= now { close() }
        case .member:
            if now - channel.lastHeard > TimeAmount(loop.limits.silenceMax) {
                close()
            } else if channel.lastHeard > lastSign {
                lastSign = now
                channel.write([])
            }
        }
    }

    private func refuse(_ reason: String) {
        loop.report(.refused(address: address, reason: reason))
        close()
    }
}

extension IncomingPeerConnection: FrameChannel.Owner {
    func established(_ channel: FrameChannel) {
        guard case .unknown(let deadline) = state else { return }
        if channel.tls.negotiatedProtocol == MemberProtocol.join {
            guard loop.joinServer != nil else { return refuse("no new members are let in here") }
            state = .joining(deadline: deadline)
            conversation = AdmittingMember(
                nonce: SecureRandom.bytes(count: AdmittingMember.nonceByteCount),
                certificateFingerprint: loop.fingerprint)
            return
        }
        // TLS refuses a connection without a common protocol, except when the client proposes none.
        guard channel.tls.negotiatedProtocol == MemberProtocol.peer else {
            return refuse(MemberProtocol.isUnknownToPeer)
        }
        loop.onContact()
        switch MemberProof(channel.tls.peerCertificate()) {
        case .notMember(let reason): refuse(reason)
        case .member(let name):
            state = .member(name: name)
            loop.report(.accepted(name: name, address: address))
            channel.permitFrames(upTo: loop.limits.frameBytesMax)
            channel.write([])
        }
    }

    func received(_ frame: [UInt8], on channel: FrameChannel) {
        switch state {
        case .member(let name):
            guard !frame.isEmpty else { return }
            loop.outboxes.recordReceived(byteCount: frame.count)
            loop.receive(frame, name)
        case .joining: if !frame.isEmpty { join(frame, channel) }
        case .unknown, .ended: break
        }
    }

    func canWrite(_ channel: FrameChannel) {}

    func ended(_ channel: FrameChannel, because end: FrameChannel.End) {
        switch (state, end) {
        case (.unknown, .tls):
            if channel.tls.negotiatedProtocol == MemberProtocol.peer { loop.onContact() }
            refuse(end.reason)
        case (_, .frameTooLarge): refuse(end.reason)
        default: break
        }
        state = .ended
        loop.remove(channel)
        self.channel = nil
    }
}

// MARK: Joining

extension IncomingPeerConnection {
    private func join(_ message: [UInt8], _ channel: FrameChannel) {
        guard let joinServer = loop.joinServer else { return close() }
        do throws(JoinFailure) {
            switch try joinServer.receive(message, &conversation) {
            case .send(let answer): channel.write(answer)
            case .refuse(let answer, let refusal):
                end(with: answer, channel)
                loop.report(.refused(address: address, reason: "it may not join: \(refusal)"))
            case .admit(let request, let token): admit(request, by: token, joinServer)
            }
        } catch {
            refuse("it may not join: \(error)")
        }
    }

    private func admit(_ request: JoinRequest, by token: IssuedToken?, _ joinServer: JoinServer) {
        state = .joining(deadline: .now() + TimeAmount(loop.limits.joinTimeout))
        loop.begin()
        deciding = Task {
            let decision = await joinServer.decide(request, by: token)
            loop.eventLoop.execute {
                self.respond(decision, request, joinServer)
                self.loop.finish()
            }
        }
    }

    /// Also called when the connection has ended, to complete the token's reservation.
    private func respond(
        _ decision: Result<JoinGrant, JoinRefusal>, _ request: JoinRequest, _ joinServer: JoinServer
    ) {
        guard let answer = joinServer.respond(decision, &conversation) else { return }
        switch decision {
        case .success: loop.report(.joined(name: request.name, address: request.address))
        case .failure(let refusal):
            loop.report(.refused(address: address, reason: "it may not join: \(refusal)"))
        }
        if let channel { end(with: answer, channel) }
    }

    /// The peer closes the connection after it has read everything.
    private func end(with answer: [UInt8], _ channel: FrameChannel) {
        state = .joining(deadline: .now() + TimeAmount(loop.limits.connectTimeout))
        channel.write(answer)
    }
}
