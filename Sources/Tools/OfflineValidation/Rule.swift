import APIErrors

/// The class of a finding. Reports and settings files have the raw values, so they never change.
package enum Rule: String, CaseIterable, Sendable {
    case syntax
    case notAManifest = "not-a-manifest"
    case notRendered = "not-rendered"
    case missingRenderer = "missing-renderer"
    case buildFailed = "build-failed"
    case missingPath = "missing-path"
    case unlistedFile = "unlisted-file"
    case outsideFile = "outside-file"
    case uncheckedFile = "unchecked-file"
    case placeholder
    case unsetVariable = "unset-variable"
    case unknownKind = "unknown-kind"
    case missingSchema = "missing-schema"
    case removedAPI = "removed-api"
    case unavailableAPI = "unavailable-api"
    case deprecatedAPI = "deprecated-api"
    case unknownField = "unknown-field"
    case duplicateField = "duplicate-field"
    case wrongType = "wrong-type"
    case requiredValue = "required-value"
    case invalidValue = "invalid-value"
    case unsupportedValue = "unsupported-value"
    case duplicateValue = "duplicate-value"
    case forbiddenValue = "forbidden-value"
    case rejected
    case podSecurity = "pod-security"
    case admissionPolicy = "admission-policy"
    case limitRange = "limit-range"
    case deprecatedField = "deprecated-field"
    case ignoredField = "ignored-field"
    case suspiciousValue = "suspicious-value"
    case disabledFeature = "disabled-feature"
    case notChecked = "not-checked"
    case duplicateObject = "duplicate-object"
    case unusablePrevious = "unusable-previous"
    case failedCreate = "failed-create"
    case serverSideApply = "server-side-apply"
    case clientSideApply = "client-side-apply"
    case objectSize = "object-size"

    /// The rules that say that something is not checked.
    static let unchecked: Set<Rule> = [.missingSchema, .notRendered, .notChecked, .uncheckedFile, .placeholder]

    package var summary: String {
        switch self {
        case .syntax: "The file is not valid YAML, JSON or protobuf"
        case .notAManifest: "The document is not a Kubernetes object"
        case .notRendered: "A chart or a kustomization could not be rendered"
        case .missingRenderer: "Helm or kustomize is missing, does not start, or has no sandbox"
        case .buildFailed: "A chart or a kustomization is broken"
        case .missingPath: "A kustomization, or an object of Flux or Argo CD, names a path that does not exist"
        case .unlistedFile: "A manifest or a directory is not listed in its kustomization"
        case .outsideFile: "A kustomization names a file outside its directory"
        case .uncheckedFile: "A file leads to no checked object"
        case .placeholder: "A value is invalid, but has a variable"
        case .unsetVariable: "A variable of Flux has neither a value nor a default"
        case .unknownKind: "The kind or its API version does not exist"
        case .missingSchema: "A custom resource has no definition or schema"
        case .removedAPI: "The target version no longer serves the API"
        case .unavailableAPI: "The API is newer than the target version, or off by default"
        case .deprecatedAPI: "The API is deprecated"
        case .unknownField: "The schema does not have the field"
        case .duplicateField: "A key is written twice"
        case .wrongType: "A value does not have the type of its field"
        case .requiredValue: "A required field is missing"
        case .invalidValue: "A value is invalid, or an immutable field has changed"
        case .unsupportedValue: "A value is not one of the allowed values"
        case .duplicateValue: "A value must be unique"
        case .forbiddenValue: "A field must not be set or changed here"
        case .rejected: "The API server rejects the object for another reason"
        case .podSecurity: "A pod violates the Pod Security Standard of its namespace"
        case .admissionPolicy: "An admission policy denies the object or warns about it"
        case .limitRange: "A pod or a claim is outside a LimitRange"
        case .deprecatedField: "A field, label or annotation is deprecated"
        case .ignoredField: "A field has no effect"
        case .suspiciousValue: "A value is valid, but probably a mistake"
        case .disabledFeature: "The API server drops the field, because its feature gate is off"
        case .notChecked: "Martlet has no schema for a built-in kind or field of the target version"
        case .duplicateObject: "The same object is defined twice"
        case .unusablePrevious: "The previous version of the object is rejected"
        case .failedCreate: "A pod, claim or Job that a controller would create is invalid"
        case .serverSideApply: "Server-side apply rejects the object"
        case .clientSideApply: "Client-side apply rejects the object"
        case .objectSize: "The object is larger than etcd accepts by default"
        }
    }
}

extension Diagnostic.Cause {
    var rule: Rule {
        switch self {
        case .unknownField: .unknownField
        case .duplicateField: .duplicateField
        case .validation(.required): .requiredValue
        case .validation(.notSupported): .unsupportedValue
        case .validation(.duplicate): .duplicateValue
        case .validation(.forbidden): .forbiddenValue
        case .validation(.typeInvalid): .wrongType
        case .validation: .invalidValue
        case .deprecatedAPI: .deprecatedAPI
        case .deprecated: .deprecatedField
        case .ignored: .ignoredField
        case .suspicious: .suspiciousValue
        case .podSecurity: .podSecurity
        case .policy: .admissionPolicy
        case .limitRange: .limitRange
        }
    }

    /// As in ``Finding/cause``.
    var name: String {
        switch self {
        case .validation(let kind): kind.rawValue
        case .podSecurity(let name), .policy(let name), .limitRange(let name): name
        case .unknownField, .duplicateField, .deprecatedAPI, .deprecated, .ignored, .suspicious: ""
        }
    }
}
