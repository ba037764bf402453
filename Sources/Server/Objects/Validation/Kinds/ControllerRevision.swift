internal import Kubernetes
internal import Wire

enum ControllerRevisionRules {
    static let kinds = [
        KindRules(AppsV1.ControllerRevision.self) { revision in
            revision.checks = [checks(AppsV1.ControllerRevision.self, .atLeast(0, "revision"))]
            revision.checkCreate = { revision, errors in
                switch revision.data?.bytes.first {
                case nil, UInt8(ascii: "n"): errors.required("data", "data is mandatory")
                case UInt8(ascii: "{"): break
                default: errors.required("data", "data must be a valid JSON object")
                }
            }
            revision.immutableFields = ["data"]
        }
    ]
}
