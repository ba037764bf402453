private import CYAML

/// libyaml's parser over a copy of the input. The only user of libyaml.
///
/// Owns its `yaml_parser_t` and frees it exactly once.
@safe struct YAMLParser: ~Copyable {
    private let parser: UnsafeMutablePointer<yaml_parser_t>
    private let input: UnsafeMutableBufferPointer<UInt8>
    private let count: Int
    /// The number of lines in the file before the input.
    let linesBefore: Int

    init(_ bytes: RawSpan, linesBefore: Int, endsLine: Bool) {
        self.linesBefore = linesBefore
        unsafe input = .allocate(capacity: bytes.byteCount + 1)
        let copy = unsafe input
        unsafe bytes.withUnsafeBytes { source in
            for index in 0..<source.count { unsafe copy[index] = unsafe source[index] }
        }
        var count = bytes.byteCount
        if endsLine, count > 0, unsafe input[count - 1] != 0x0a {
            unsafe input[count] = 0x0a
            count += 1
        }
        self.count = count
        unsafe parser = .allocate(capacity: 1)
        let isReady = unsafe yaml_parser_initialize(parser) == 1
        precondition(isReady, "libyaml is out of memory")
        unsafe yaml_parser_set_input_string(parser, input.baseAddress, count)
    }

    deinit {
        unsafe yaml_parser_delete(parser)
        unsafe parser.deallocate()
        unsafe input.deallocate()
    }

    var text: [UInt8] { unsafe Array(input[..<count]) }

    mutating func next() throws(YAMLError) -> YAMLEvent {
        var event = unsafe yaml_event_t()
        guard unsafe yaml_parser_parse(parser, &event) == 1 else { throw error() }
        defer { unsafe yaml_event_delete(&event) }
        return unsafe YAMLEvent(event, linesBefore: linesBefore)
    }

    /// The position and text of the error, as go-yaml reports them: the line of the context, if there is one.
    private func error() -> YAMLError {
        let isScanner = unsafe parser.pointee.error == YAML_SCANNER_ERROR
        let context = unsafe Int(clamping: parser.pointee.context_mark.line)
        let problem = unsafe Int(clamping: parser.pointee.problem_mark.line)
        let line = context != 0 ? context : problem
        let text = unsafe parser.pointee.problem.map { unsafe String(cString: $0) }
        return YAMLError(
            text ?? "unknown problem parsing YAML content",
            line: line == 0 ? 0 : linesBefore + (isScanner ? line + 1 : line),
            sourceLine: linesBefore + 1 + linesBeforeMistake(text ?? "", context: context, problem: problem))
    }

    /// Problems that show only after the construct that has them, such as a quote that is never closed.
    private static let lateProblems = [
        "could not find expected ':'", "found unexpected end of stream", "found unexpected document indicator",
        "did not find expected ','",
    ]

    private func linesBeforeMistake(_ text: String, context: Int, problem: Int) -> Int {
        guard unsafe parser.pointee.error == YAML_READER_ERROR else {
            return Self.lateProblems.contains(where: text.hasPrefix) ? context : problem
        }
        var count = 0
        for index in 0..<(unsafe min(Int(clamping: parser.pointee.problem_offset), input.count - 1)) {
            if unsafe input[index] == 0x0a { count += 1 }
        }
        return count
    }
}

extension YAMLEvent {
    fileprivate init(_ event: yaml_event_t, linesBefore: Int) {
        line = unsafe linesBefore + Int(clamping: event.start_mark.line) + 1
        switch unsafe event.type {
        case YAML_STREAM_END_EVENT: (content, anchor, tag) = (.streamEnd, nil, nil)
        case YAML_DOCUMENT_START_EVENT: (content, anchor, tag) = (.documentStart, nil, nil)
        case YAML_DOCUMENT_END_EVENT: (content, anchor, tag) = (.documentEnd, nil, nil)
        case YAML_ALIAS_EVENT:
            (content, anchor, tag) = (.alias(unsafe text(event.data.alias.anchor) ?? ""), nil, nil)
        case YAML_SCALAR_EVENT:
            let data = unsafe event.data.scalar
            let value = unsafe UnsafeBufferPointer(start: data.value, count: data.length)
            let isImplicit = unsafe data.plain_implicit != 0
            content = .scalar(
                unsafe String(decoding: value, as: UTF8.self).withStandIns, isImplicit: isImplicit)
            (anchor, tag) = unsafe (text(data.anchor), text(data.tag))
            if unsafe data.style == YAML_PLAIN_SCALAR_STYLE { style = .plain }
            if unsafe data.style == YAML_DOUBLE_QUOTED_SCALAR_STYLE { style = .doubleQuoted }
        case YAML_SEQUENCE_START_EVENT:
            let data = unsafe event.data.sequence_start
            (content, anchor, tag) = unsafe (.sequenceStart, text(data.anchor), text(data.tag))
            if unsafe data.style == YAML_FLOW_SEQUENCE_STYLE { style = .flow }
        case YAML_SEQUENCE_END_EVENT: (content, anchor, tag) = (.sequenceEnd, nil, nil)
        case YAML_MAPPING_START_EVENT:
            let data = unsafe event.data.mapping_start
            (content, anchor, tag) = unsafe (.mappingStart, text(data.anchor), text(data.tag))
            if unsafe data.style == YAML_FLOW_MAPPING_STYLE { style = .flow }
        case YAML_MAPPING_END_EVENT: (content, anchor, tag) = (.mappingEnd, nil, nil)
        default: (content, anchor, tag) = (.other, nil, nil)
        }
    }
}

private func text(_ bytes: UnsafeMutablePointer<yaml_char_t>?) -> String? {
    unsafe bytes.map { unsafe String(cString: $0) }
}
