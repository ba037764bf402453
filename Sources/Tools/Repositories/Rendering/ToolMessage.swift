import OfflineValidation

/// What helm or kustomize has printed when it failed, and what that says about the cause.
struct ToolMessage: Error {
    enum Cause: Equatable {
        /// No value, dependency or permission can repair the unit.
        case broken
        /// The program is too old, or does not start.
        case program
        /// The sandbox has denied a path.
        case outside
        /// A server was not reachable, or needs credentials.
        case download
        /// The chart does not support the target version.
        case version
        /// The chart asks for a value, with `required`, `fail` or its schema.
        case requiredValue
        /// A template needs a value that is not set.
        case unsetValue
        /// A named template, or the object that a patch or a replacement refers to, does not exist.
        case missingPart
    }

    let program: String
    /// In one line, without the warnings before it.
    let text: String
    /// False if the program did not get as far as the unit.
    private let isAboutUnit: Bool

    private static let shownLengthMax = 400

    init(program: String, lines: [String]) {
        self.program = program
        if let crash = lines.first(where: { $0.hasPrefix("fatal error:") || $0.hasPrefix("panic:") }) {
            let isMemory: Bool = crash.contains("memory")
            text = isMemory ? "needs more than \(RenderSandbox.memoryBytesMax >> 30) GiB of memory" : crash
            isAboutUnit = true
            return
        }
        let start: Int? = lines.firstIndex { $0.lowercased().hasPrefix("error:") }
        isAboutUnit = start != nil
        text = lines[(start ?? 0)...].filter { !$0.hasPrefix("Use --debug") }
            .flatMap { $0.split(whereSeparator: \.isWhitespace) }.map(String.init)
            .drop { $0.lowercased() == "error:" }.joined(separator: " ")
    }

    /// The cause is at the end. Without the bases that lead to it, it is the same for each overlay.
    var summary: String {
        let text: String = Finding.withoutQuotation(self.text)
        let parts: [Substring] = text.split(separator: "recursed accumulation of path ")
        let end: String = parts.count > 1 ? "in " + parts[parts.count - 1] : text
        return "\(program): " + (end.count > Self.shownLengthMax ? "..." + end.suffix(Self.shownLengthMax) : end)
    }

    var cause: Cause {
        if !isAboutUnit || has("unknown flag", "buildMetadata", "executable file not found") { return .program }
        if has("parse error", "MalformedYAMLError") { return .broken }
        if has("execution error at") { return .requiredValue }
        if has(
            "dial tcp", "dial udp", "proxyconnect", "unable to access", "could not read Username", "remote repository",
            "unauthorized:", "401 Unauthorized", "403 Forbidden", "access denied", "i/o timeout", "timeout running",
            "x509:",
            "missing in charts/", "no repository definition", "transport '")
        {
            return .download
        }
        if has("permission denied", "Permission denied", "operation not permitted") { return .outside }
        if has("requires kubeVersion") { return .version }
        if isAboutSchema { return .broken }
        if has("specifications of the schema") { return hasOnlyEmptyValues ? .requiredValue : .broken }
        // If `.Values` itself is nil, the template is in another scope.
        if let key = topValue, !path.dropFirst(2).contains(key), text.hasSuffix("{}.\(key)") { return .broken }
        if has("got interface {}", "invalid value; expected", "untyped nil", "nil pointer", "<nil>", "zero Value") {
            return .unsetValue
        }
        let isMissing: Bool = has(
            "no template \"", "\" not defined", ".Subcharts.", "no matches for", "no resource matches",
            "nothing selected", "cannot merge or replace",
            "cannot be mapped to a field", "unable to find field", "is missing for replacement", "doc is missing",
            "does not match a config with")
        return isMissing ? .missingPart : .broken
    }

    /// Whether a template, a values file or the chart itself is malformed, which no further value can repair.
    var isAboutSource: Bool {
        isAboutSchema
            || has(
                "parse error at (", "parse error in (", "load values.yaml", "failed to parse", "Chart.yaml",
                "chart.metadata")
    }

    /// Whether a repository has responded to `helm pull`, and lacks the chart or its version.
    var isAboutMissingChart: Bool {
        cause == .broken && (has("not found in ", "could not locate a version") || text.hasSuffix(": not found"))
    }

    /// Whether a values schema cannot be used. Helm puts a dash before each value that a sound one rejects.
    var isAboutSchema: Bool { has("specifications of the schema") && (!has(" - ") || has("metaschema")) }

    /// The words that may be paths, from the last to the first.
    var words: [String] {
        text.split { $0.isWhitespace || "'\"(),".contains($0) }.reversed().map { String($0.dropLast { $0 == ":" }) }
    }

    /// The templates that Helm names with their lines, from the innermost to the outermost.
    var templates: [(name: String, line: Int)] {
        words.filter { $0.contains("/templates/") }.compactMap { word in
            let parts: [Substring] = word.split(separator: ":")
            guard let line = parts.dropFirst().first.flatMap({ Int($0) }) ?? yamlLine else { return nil }
            return (String(parts[0]), line)
        }
    }

    var yamlLine: Int? {
        guard has("YAML", " yaml: ") else { return nil }
        return text.firstRange(of: " line ").flatMap { Int(text[$0.upperBound...].prefix(while: \.isNumber)) } ?? 1
    }

    func has(_ parts: String...) -> Bool { parts.contains { text.contains($0) } }

    /// The first key of the innermost expression, if that reads the chart's values.
    var topValue: String? { path.first == "Values" ? path.dropFirst().first : nil }

    /// The fields of the innermost expression, such as `at <.Values.image.tag>`.
    private var path: [String] {
        let expression: Substring = text.split(separator: " at <").dropFirst().last?.prefix { $0 != ">" } ?? ""
        let term: Substring = expression.split(separator: " ").last { $0.contains(".") } ?? ""
        return term.drop { $0 != "." }.split(separator: ".").map {
            String($0.prefix { $0.isLetter || $0.isNumber || $0 == "_" })
        }
    }

    /// Whether a values schema rejects no key and no type, other than null. Helm 3 and 4 use different words.
    private var hasOnlyEmptyValues: Bool {
        let rest: String = text.replacing("got null, want", with: "").replacing("given: null", with: "")
        return !["dditional propert", "given: "].contains { rest.contains($0) }
            && !["string", "number", "boolean", "object", "array"].contains { rest.contains("got \($0), want") }
    }
}
