internal import CNghttp2

/// Swift interface to the client side of an nghttp2 session. Owns its `nghttp2_session *`.
///
/// Calls its delegate during `receive` and `send`. The delegate must not call these two methods.
@safe final class HTTP2ClientSession {
    protocol Delegate: AnyObject {
        /// A field of the response, before or after its body.
        func field(name: Span<UInt8>, value: Span<UInt8>, of stream: Int32)
        func headEnded(of stream: Int32)
        func bodyBytes(_ bytes: Span<UInt8>, of stream: Int32)
        /// `errorCode` is 0 for a complete response.
        func closed(_ stream: Int32, errorCode: UInt32)
        /// Returns up to `countMax` bytes of the request's body, and whether they are the last.
        func nextOutput(of stream: Int32, countMax: Int) -> (bytes: [UInt8], isLast: Bool)
    }

    private static let windowBytes = 1_048_576

    private var raw: OpaquePointer?
    /// Set during `receive` and `send` only.
    fileprivate var delegate: (any Delegate)?

    init() {
        let context = unsafe Unmanaged.passUnretained(self).toOpaque()
        unsafe nghttp2_session_client_new2(&raw, clientCallbacks, context, clientOptions)
        precondition(unsafe raw != nil, "out of memory")
        let settings = [
            (NGHTTP2_SETTINGS_ENABLE_PUSH, 0), (NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, Self.windowBytes),
        ].map { nghttp2_settings_entry(settings_id: Int32($0.rawValue), value: UInt32($1)) }
        unsafe nghttp2_submit_settings(raw, noFlags, settings, settings.count)
        unsafe nghttp2_session_set_local_window_size(raw, noFlags, 0, Int32(Self.windowBytes))
    }

    /// Begins a request, and returns its stream; nil if the server accepts no more of them.
    func begin(
        _ method: HTTPMethod, target: String, scheme: String, authority: String, headers: HTTPHeaders,
        hasBody: Bool = true
    ) -> Int32? {
        guard unsafe nghttp2_session_check_request_allowed(raw) != 0 else { return nil }
        var fields: HTTPHeaders = [
            ":method": method.name, ":scheme": scheme, ":path": target, ":authority": authority,
        ]
        for (name, value) in headers { fields.add(name, value) }
        var provider = unsafe nghttp2_data_provider()
        unsafe provider.read_callback = { _, stream, buffer, countMax, flags, _, context in
            guard let session = unsafe HTTP2ClientSession.from(context), let delegate = session.delegate,
                let buffer = unsafe buffer
            else { return Int(NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE.rawValue) }
            let (bytes, isLast) = delegate.nextOutput(of: stream, countMax: countMax)
            if bytes.isEmpty, !isLast { return Int(NGHTTP2_ERR_DEFERRED.rawValue) }
            unsafe bytes.withUnsafeBufferPointer { source in
                guard let start = source.baseAddress else { return }
                unsafe buffer.update(from: start, count: min(source.count, countMax))
            }
            if isLast { unsafe flags?.pointee |= NGHTTP2_DATA_FLAG_EOF.rawValue }
            return bytes.count
        }
        var stream: Int32 = 0
        unsafe HTTP2HeadBlock(trailers: fields).withFields { fields in
            if hasBody {
                stream = unsafe nghttp2_submit_request(raw, nil, fields.baseAddress, fields.count, &provider, nil)
            } else {
                stream = unsafe nghttp2_submit_request(raw, nil, fields.baseAddress, fields.count, nil, nil)
            }
        }
        return stream > 0 ? stream : nil
    }

    /// The number of concurrent requests that the server allows. It is 100 until the server has sent its settings.
    var streamsMax: Int {
        Int(unsafe nghttp2_session_get_remote_settings(raw, NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS))
    }

    deinit { unsafe nghttp2_session_del(raw) }

    /// Returns false if the server does not use HTTP/2.
    func receive(_ bytes: Span<UInt8>, for delegate: any Delegate) -> Bool {
        self.delegate = delegate
        defer { self.delegate = nil }
        return unsafe bytes.withUnsafeBufferPointer {
            unsafe nghttp2_session_mem_recv(raw, $0.baseAddress, $0.count) >= 0
        }
    }

    /// Returns the frames to send.
    func send(for delegate: any Delegate) -> [UInt8] {
        self.delegate = delegate
        defer { self.delegate = nil }
        var output: [UInt8] = []
        while true {
            var frame: UnsafePointer<UInt8>?
            let count = unsafe nghttp2_session_mem_send(raw, &frame)
            guard count > 0 else { return output }
            unsafe output.append(contentsOf: UnsafeBufferPointer(start: frame, count: count))
        }
    }

    /// The request's body has more bytes, or has ended.
    func resume(_ stream: Int32) { unsafe nghttp2_session_resume_data(raw, stream) }

    /// The caller has read body bytes: the server may send as many again.
    func consume(count: Int, of stream: Int32) { unsafe nghttp2_session_consume(raw, stream, count) }

    /// Tells the server that nobody waits for the response.
    func cancel(_ stream: Int32) {
        unsafe nghttp2_submit_rst_stream(raw, noFlags, stream, NGHTTP2_CANCEL.rawValue)
    }

    fileprivate static func from(_ context: UnsafeMutableRawPointer?) -> HTTP2ClientSession? {
        guard let context = unsafe context else { return nil }
        return unsafe Unmanaged<HTTP2ClientSession>.fromOpaque(context).takeUnretainedValue()
    }
}

private let noFlags = UInt8(NGHTTP2_FLAG_NONE.rawValue)

/// Created once for the process, and not modified afterwards.
nonisolated(unsafe) private let clientOptions: OpaquePointer? = {
    var options: OpaquePointer?
    unsafe nghttp2_option_new(&options)
    unsafe nghttp2_option_set_no_auto_window_update(options, 1)
    return unsafe options
}()

/// Created once for the process, and not modified afterwards.
nonisolated(unsafe) private let clientCallbacks: OpaquePointer? = {
    var callbacks: OpaquePointer?
    unsafe nghttp2_session_callbacks_new(&callbacks)
    unsafe nghttp2_session_callbacks_set_on_header_callback(callbacks) {
        _, frame, name, nameCount, value, valueCount, _, context in
        guard let stream = unsafe frame?.pointee.hd.stream_id else { return 0 }
        unsafe HTTP2ClientSession.from(context)?.delegate?.field(
            name: UnsafeBufferPointer(start: name, count: nameCount).span,
            value: UnsafeBufferPointer(start: value, count: valueCount).span, of: stream)
        return 0
    }
    unsafe nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks) { _, frame, context in
        guard let frame = unsafe frame,
            unsafe frame.pointee.hd.type == UInt8(NGHTTP2_HEADERS.rawValue)
        else { return 0 }
        unsafe HTTP2ClientSession.from(context)?.delegate?.headEnded(of: frame.pointee.hd.stream_id)
        return 0
    }
    unsafe nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks) {
        _, _, stream, bytes, count, context in
        unsafe HTTP2ClientSession.from(context)?.delegate?.bodyBytes(
            UnsafeBufferPointer(start: bytes, count: count).span, of: stream)
        return 0
    }
    unsafe nghttp2_session_callbacks_set_on_stream_close_callback(callbacks) { _, stream, errorCode, context in
        unsafe HTTP2ClientSession.from(context)?.delegate?.closed(stream, errorCode: errorCode)
        return 0
    }
    return unsafe callbacks
}()
