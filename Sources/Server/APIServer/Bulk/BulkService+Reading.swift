import API
import APIErrors
import GRPC
import Registry
import StoreCore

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
            while let page = try Self.nextPage(&pages) {
                if Task.isCancelled { throw GRPCStatus(.unavailable, "the server is stopping: call again") }
                for object in page {
                    if let full = try objects.add(object, of: resource.selection) {
                        try await account.send(full.adding(revision), to: call, holding: response)
                    }
                }
                if objects.isFull {
                    try await account.send(objects.take().adding(revision), to: call, holding: response)
                }
            }
            withExtendedLifetime(response) {}
        }
        // The last message has the revision even if nothing is selected.
        try await account.send(objects.take().adding(revision), to: call)
    }

    private static func nextPage(_ pages: inout ListResult.Pages) throws(GRPCStatus) -> [EncodedObject]? {
        do throws(APIError) { return try pages.nextObjects() } catch { throw GRPCStatus(error) }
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

extension FieldWriter {
    /// Returns the bytes with the revision of the whole response.
    fileprivate func adding(_ revision: String) -> [UInt8] {
        var all = self
        all.add(2, revision)
        return all.bytes
    }
}
