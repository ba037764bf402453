import APIErrors
import Kubernetes
import Manifests
import Registry
import Wire

/// Checks objects as an API server would if they were all applied to one cluster, in whatever order they are given.
///
/// Writes the objects to a ``ScratchCluster``, and ``Diagnosis`` locates the responses.
struct UnitCheck {
    /// Objects are written in this order, so that each finds what decides about it.
    private enum Stage: CaseIterable {
        case namespaces, definitions, consulted, policies, bindings, others
    }

    private let manifests: [Manifest]
    private let settings: Validator.Settings
    private let cluster: ScratchCluster
    /// The qualified kinds of the parameters of policies.
    private let parameterKinds: Set<String>
    private let dependents: DependentCheck
    private var verdicts: [Verdict]
    /// The first manifest of each object.
    private var first: [Key: Int] = [:]
    /// The previous versions that are not stored yet.
    private var previous: [Key: Manifest] = [:]
    /// The objects whose previous version is stored.
    private var existing: Set<Key> = []
    /// Why the namespaces with invalid names cannot exist.
    private var invalidNamespaces: [String: APIError] = [:]

    init(_ manifests: [Manifest], previous: [Manifest], _ settings: Validator.Settings, _ cluster: ScratchCluster) {
        self.manifests = manifests
        self.settings = settings
        self.cluster = cluster
        let policies = manifests.filter { $0.identity.kind.hasSuffix("AdmissionPolicy") }
        parameterKinds = Set(
            policies.compactMap(\.content).map { ObjectIdentity($0.map("spec", "paramKind")).qualifiedKind })
        dependents = DependentCheck(cluster: cluster, hasPolicies: !policies.isEmpty)
        verdicts = manifests.map { Verdict(origin: $0.origin, identity: $0.identity) }
        for (index, manifest) in manifests.enumerated().reversed() where !manifest.identity.name.isEmpty {
            first[key(of: manifest)] = index
        }
        for manifest in previous where first[key(of: manifest)] != nil { self.previous[key(of: manifest)] = manifest }
    }

    /// Returns a verdict for each manifest, in the same order.
    mutating func run() async -> [Verdict] {
        let stages: [Stage: [Int]] = Dictionary(grouping: manifests.indices) { stage(of: manifests[$0].identity) }
        func indices(_ wanted: Stage...) -> [Int] { wanted.flatMap { stages[$0] ?? [] } }
        for index in indices(.namespaces) { await check(index) }
        await assumeNamespaces()
        // Before new definitions and policies can reject them. What fails here is tried again before its update.
        for index in indices(.definitions, .consulted, .others) { _ = await storePrevious(of: manifests[index]) }
        for index in indices(.definitions, .consulted) { await check(index) }
        await assumePrerequisites(of: indices(.others))
        for index in indices(.policies, .bindings, .others) { await check(index) }
        if !indices(.bindings).isEmpty {
            for index in indices(.namespaces, .definitions, .consulted) { await checkPolicies(index) }
        }
        for index in verdicts.indices { verdicts[index].findings.sort { $0.line < $1.line } }
        return verdicts
    }

    private func stage(of identity: ObjectIdentity) -> Stage {
        switch identity.qualifiedKind {
        case "Namespace": .namespaces
        case "CustomResourceDefinition.apiextensions.k8s.io": .definitions
        case "ValidatingAdmissionPolicy.admissionregistration.k8s.io",
            "MutatingAdmissionPolicy.admissionregistration.k8s.io":
            .policies
        case "ValidatingAdmissionPolicyBinding.admissionregistration.k8s.io",
            "MutatingAdmissionPolicyBinding.admissionregistration.k8s.io":
            .bindings
        case "LimitRange", "ServiceAccount", "PriorityClass.scheduling.k8s.io", "RuntimeClass.node.k8s.io",
            "StorageClass.storage.k8s.io", "IngressClass.networking.k8s.io":
            .consulted
        case let kind: parameterKinds.contains(kind) ? .consulted : .others
        }
    }

    // MARK: Identity

    private struct Key: Hashable {
        let kind: String
        let namespace: String
        let name: String
    }

    /// A custom kind counts as namespaced, since its definition may not be known yet.
    private func key(of manifest: Manifest) -> Key {
        let identity = manifest.identity
        let isNamespaced = Schema.kind(identity.apiVersion, identity.kind)?.resource?.isNamespaced ?? true
        return Key(
            kind: identity.qualifiedKind, namespace: isNamespaced ? namespace(of: manifest) : "", name: identity.name)
    }

    private func namespace(of manifest: Manifest) -> String {
        manifest.identity.namespace.isEmpty ? settings.namespace : manifest.identity.namespace
    }

    private func resource(of manifest: Manifest) -> ResourceDefinition? {
        cluster.resource(apiVersion: manifest.identity.apiVersion, kind: manifest.identity.kind)
    }

    // MARK: Assumptions

    private mutating func assumeNamespaces() async {
        let claims: [Manifest] = manifests.filter { $0.identity.kind.hasPrefix("ResourceClaim") }
        let withClaims = Set(claims.map(namespace(of:)))
        for name in Set(manifests.map(namespace(of:))) {
            let namespace = CoreV1.Namespace {
                $0.metadata.name = name
                if withClaims.contains(name) { $0.metadata.labels["resource.kubernetes.io/admin-access"] = "true" }
            }
            do throws(APIError) { try await cluster.assume(namespace.tree) } catch {
                invalidNamespaces[name] = error
            }
        }
    }

    private func assumePrerequisites(of indices: [Int]) async {
        for index in indices {
            await cluster.assume(
                prerequisites: Assumptions.prerequisites(of: manifests[index], in: namespace(of: manifests[index])))
        }
    }

    // MARK: Checks

    private mutating func check(_ index: Int) async {
        let versioned = VersionedManifest(manifests[index], settings)
        let manifest: Manifest = versioned.manifest
        let resource = resource(of: manifest)
        let diagnosis = Diagnosis(manifest: manifest, type: resource?.type, settings: settings)
        add(versioned.findings + diagnosis.dialect + diagnosis.duplicates, to: index)
        guard versioned.isCheckable else {
            return verdicts[index].isSkipped = versioned.findings.allSatisfy { $0.severity == .warning }
        }
        guard let resource else {
            let kind = UnknownKind(manifest, served: cluster.servedTypes)
            verdicts[index].isSkipped = kind.finding.severity == .warning
            return add([kind.finding], to: index)
        }
        if resource.resource.isNamespaced, let error = invalidNamespaces[namespace(of: manifest)] {
            return add(diagnosis.findings(aboutNamespace: error), to: index)
        }
        add(versioned.findings(about: cluster.disabledFields, of: resource.type), to: index)
        let applying = ApplyCheck(manifest, content: versioned.content, resource)
        let response = await write(index, resource, diagnosis, applying)
        add(diagnosis.findings(in: response), to: index)
        guard response.error == nil, let object = response.object else { return }
        // Unknown fields have their own findings.
        if !response.hasUnknownFields {
            add(await confirmed(applying.mergeFindings(.warning), manifest, resource), to: index)
        }
        add(applying.findings(accepted: object), to: index)
        add(await dependents.findings(of: object, diagnosis, known: verdicts[index].findings), to: index)
    }

    /// Creates or updates an object. Stores it only if it decides about others.
    private mutating func write(
        _ index: Int, _ resource: ResourceDefinition, _ diagnosis: Diagnosis, _ applying: ApplyCheck
    ) async -> ScratchCluster.Response {
        let manifest: Manifest = diagnosis.manifest
        let key: Key = key(of: manifests[index])
        if let other = first[key], other != index {
            add([diagnosis.repetition(of: manifests[other].origin)], to: index)
            return await create(manifest, resource, isDryRun: true)
        }
        if let error = await storePrevious(of: manifests[index]) { add([diagnosis.unusablePrevious(error)], to: index) }
        let isUpdate: Bool = existing.contains(key)
        let stage: Stage = stage(of: manifest.identity)
        let isKept: Bool = stage != .others || hasNodePorts(manifest)
        var response = await create(manifest, resource, isDryRun: isUpdate || !isKept || stage == .definitions)
        // An update may keep values that a new object cannot have, but only a create reports all decoding problems.
        if isUpdate, response.error?.code != 400 {
            let conflicts: [Finding] =
                response.hasUnknownFields ? [] : await confirmed(applying.mergeFindings(.error), manifest, resource)
            add(conflicts, to: index)
            if conflicts.isEmpty, !response.hasUnknownFields || settings.fieldValidation != .strict {
                let warnings: [Diagnostic] = response.warnings
                let isValid = response.error == nil
                response = await apply(manifest, resource, isDryRun: false)
                response.isRejectedUpdate = isValid && response.error?.code == 422
                response.warnings += warnings
            } else {
                response.object = nil
            }
        }
        if isKept, let object = response.object { response.error = await settle(object) }
        return response
    }

    /// Returns findings about server-side apply only if it does fail: the server repairs some bodies before it merges them.
    private func confirmed(_ findings: [Finding], _ manifest: Manifest, _ resource: ResourceDefinition) async
        -> [Finding]
    {
        guard !findings.isEmpty, await apply(manifest, resource, isDryRun: true).error != nil else { return [] }
        return findings
    }

    /// Adds what policies say about an object that was stored before them.
    private mutating func checkPolicies(_ index: Int) async {
        let manifest: Manifest = VersionedManifest(manifests[index], settings).manifest
        guard let resource = resource(of: manifest) else { return }
        let response =
            existing.contains(key(of: manifest))
            ? await apply(manifest, resource, isDryRun: true) : await create(manifest, resource, isDryRun: true)
        let findings = Diagnosis(manifest: manifest, type: resource.type, settings: settings).findings(in: response)
        add(findings.filter { $0.rule == .admissionPolicy }, to: index)
    }

    /// Two Services cannot have the same node port.
    private func hasNodePorts(_ manifest: Manifest) -> Bool {
        manifest.identity.qualifiedKind == "Service"
            && manifest.content?.maps("spec", "ports").contains { $0["nodePort"] != nil } == true
    }

    /// Stores the previous version of an object, if there is one that is not stored yet. Returns why it is rejected.
    private mutating func storePrevious(of manifest: Manifest) async -> APIError? {
        guard !previous.isEmpty else { return nil }
        let key: Key = key(of: manifest)
        guard let old = previous[key].map({ VersionedManifest($0, settings).manifest }) else { return nil }
        guard let resource = resource(of: old) else {
            return .badRequest("\(old.identity.apiVersion) \(old.identity.kind) is not served")
        }
        let response = await apply(old, resource, isDryRun: false)
        guard let stored = response.object else { return response.error }
        previous[key] = nil
        existing.insert(key)
        return await settle(stored)
    }

    private func settle(_ stored: EncodedObject) async -> APIError? {
        do throws(APIError) { try await cluster.settle(stored) } catch { return error }
        return nil
    }

    private func create(
        _ manifest: Manifest, _ resource: ResourceDefinition, isDryRun: Bool
    ) async -> ScratchCluster.Response {
        var manifest = manifest
        do { try manifest.restoreDroppedFields() } catch {
            return ScratchCluster.Response(error: .badRequest(error.explanation))
        }
        var response = await cluster.create(
            manifest.bytes, manifest.isProtobuf ? .protobuf : .json, as: resource, in: namespace(of: manifest),
            isDryRun: isDryRun)
        // The name is checked last.
        if isDryRun, response.error?.reason == .alreadyExists { response.error = nil }
        return response
    }

    private func apply(
        _ manifest: Manifest, _ resource: ResourceDefinition, isDryRun: Bool
    ) async -> ScratchCluster.Response {
        let json: [UInt8]
        do { json = try manifest.removingMetadata("resourceVersion", "uid", "managedFields").json() } catch {
            return ScratchCluster.Response(error: .badRequest(error.explanation))
        }
        return await cluster.apply(
            json, as: resource, in: namespace(of: manifest), name: manifest.identity.name, isDryRun: isDryRun)
    }

    private mutating func add(_ findings: [Finding], to index: Int) {
        if findings.isEmpty { return }
        var known = Set(verdicts[index].findings)
        verdicts[index].findings += findings.filter { known.insert($0).inserted }
    }
}
