import Manifests
import Wire

/// What the admission policies among the files refer to.
struct PolicyIndex {
    /// The qualified kinds of their parameters.
    private(set) var parameterKinds: Set<String> = []
    /// The validations of each policy.
    private var validations: [String: [ValueMap]] = [:]

    init(_ manifests: [Manifest]) {
        for manifest in manifests where manifest.identity.group == "admissionregistration.k8s.io" {
            guard manifest.identity.kind.hasSuffix("AdmissionPolicy"), let policy = manifest.content else { continue }
            parameterKinds.insert(ObjectIdentity(policy.map("spec", "paramKind")).qualifiedKind)
            validations[manifest.identity.name] = policy.maps("spec", "validations")
        }
    }

    static func isFromPolicy(_ message: String) -> Bool {
        message.contains("AdmissionPolicy '") || message.contains("' with binding '")
    }

    /// Returns the field that the expression behind a policy's message reads; nil if that is not known.
    func path(in message: String) -> String? {
        guard let start = message.firstRange(of: "AdmissionPolicy '") else { return nil }
        let all: [ValueMap] = validations[String(message[start.upperBound...].prefix { $0 != "'" })] ?? []
        let failed: ValueMap? = all.first { validation in
            [validation.text("message"), validation.text("expression")].contains { text in
                !text.isEmpty && message.contains(text.trimmingTrailingSpace)
            }
        }
        guard let expression = (failed ?? (all.count == 1 ? all[0] : nil))?.text("expression") else { return nil }
        return Self.paths(in: expression[...]).max { $0.count < $1.count }.map(String.init)
    }

    /// Returns the selections that begin with `object.`, without that and without the name of a macro or a function.
    private static func paths(in text: Substring) -> [Substring] {
        let calls: Set<Substring> = [
            "all", "exists", "exists_one", "filter", "map", "size", "matches", "startsWith", "endsWith", "contains",
            "orValue",
        ]
        return text.split { !$0.isLetter && !$0.isNumber && !"._?".contains($0) }.compactMap { word in
            var names: [Substring] = word.split { $0 == "." || $0 == "?" }
            guard names.count > 1, names.removeFirst() == "object" else { return nil }
            if let last = names.last, calls.contains(last) { names.removeLast() }
            return names.joined(separator: ".")[...]
        }
    }
}

extension String {
    fileprivate var trimmingTrailingSpace: Substring {
        self[..<(lastIndex { !$0.isWhitespace }.map(index(after:)) ?? startIndex)]
    }
}
