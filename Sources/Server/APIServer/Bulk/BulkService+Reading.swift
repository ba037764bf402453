import API
import APIErrors
import GRPC
import Registry
import StoreCore
import Wire

extension BulkService {
    /// Sends the selected objects at one revision.
    func read(_ call: GRPCCall, _ account: CallAccount) async throws(GRPCStatus) {
        let message: ReceivedMessage = try await account.onlyMessage(of: call)
        let request = try Self.selectionRequest(message.bytes)
        let resources = try SelectedResource.all(of: request)
        let reservation: UserPool.Share = try await account.waitToRead()
        defer { extendLifetime((message, reservation)) }
        var revision = request.resourceVersion
        var objects = ObjectWriter(request.view, request.encoding)
        for resource in resources {
            let response = await server.respond(to: resource.listing(at: revision, from: account.sender))
            guard case .list(let list) = try response.outcome() else { throw .unexpected }
            revision = "\(list.revision)"
            var pages = list.pages
            while let full = try objects.add(nextOf: &pages, of: list.type, selection: resource.selection, at: revision)
            {
                if Task.isCancelled { throw GRPCStatus(.unavailable, "the server is stopping: call again") }
                for message in full { try await account.send(message, to: call, holding: response) }
            }
            withExtendedLifetime(response) {}
        }
        // The last message has the revision even if nothing is selected.
        try await account.send(objects.take().adding(revision), to: call)
    }

    static func selectionRequest(_ message: [UInt8]) throws(GRPCStatus) -> SelectionRequest {
        do throws(FieldReader.Failure) { return try SelectionRequest(message) } catch {
            throw GRPCStatus(.invalidArgument, "the request cannot be read: \(error)")
        }
    }
}

extension ObjectResponse {
    func outcome() throws(GRPCStatus) -> Outcome {
        do throws(APIError) { return try result.get() } catch { throw GRPCStatus(error) }
    }
}

extension GRPCStatus {
    static let unexpected = GRPCStatus(.internalError, "the API has responded with something else")
}

extension ObjectWriter {
    /// Returns the messages that the page has filled; nil after the last page.
    fileprivate mutating func add(
        nextOf pages: inout ListResult.Pages, of type: MessageType, selection: Int, at revision: String
    ) throws(GRPCStatus) -> [[UInt8]]? {
        var messages: [[UInt8]] = []
        var element = ByteWriter()
        do throws(APIError) {
            let isThere = try pages.next { (bytes, version) throws(APIError) in
                if let full = try add(bytes, of: type, at: version, selection: selection, using: &element) {
                    messages.append(full.adding(revision))
                }
                if isFull { messages.append(take().adding(revision)) }
            }
            return isThere ? messages : nil
        } catch { throw GRPCStatus(error) }
    }
}

extension FieldWriter {
    /// Returns the bytes with the revision of the whole response.
    fileprivate consuming func adding(_ revision: String) -> [UInt8] {
        add(2, revision)
        return bytes
    }
}
