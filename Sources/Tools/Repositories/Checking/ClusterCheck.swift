import Manifests
import OfflineValidation
import Wire

/// Checks objects as one cluster, although some of their values are not known.
///
/// Objects are first checked as they are written. Those with placeholders and findings are checked again with two sets
/// of stand-ins, and keep the findings that do not depend on the stand-ins.
struct ClusterCheck {
    let validator: Validator
    let namespace: String?
    let variables: [String: String]

    /// Returns a verdict for each entry.
    ///
    /// - Parameter previous: The earlier versions of entries, by their indices.
    func verdicts(for entries: [ManifestReader.Entry], previous: [Int: Manifest]) async throws -> [Verdict] {
        let entries: [ManifestReader.Entry] = entries.map { $0.map(Self.withoutSOPS) }
        let previous: [Int: Manifest] = previous.mapValues(Self.withoutSOPS)
        var verdicts: [Verdict] = try await validator.check(
            entries, previous: Array(previous.values), namespace: namespace)
        var substitutions: [Int: Substitution] = [:]
        for case (let index, .success(let manifest)) in entries.enumerated()
        where !verdicts[index].findings.isEmpty || !variables.isEmpty && manifest.bytes.contains(UInt8(ascii: "$")) {
            substitutions[index] = Substitution(manifest, variables: variables)
        }
        guard !substitutions.isEmpty else { return verdicts }
        let needed: [(index: Int, manifest: Manifest)] = Self.needed(entries, verdicts, for: Set(substitutions.keys))
        func check(variant: Int) async throws -> [Int: [Finding]] {
            let objects: [ManifestReader.Entry] = needed.map {
                .success(substitutions[$0]?.applied(variant: variant) ?? $1)
            }
            let earlier: [Manifest] = needed.compactMap { index, _ in
                var substitution: Substitution? = substitutions[index]
                return previous[index].map { substitution?.applied(to: $0, variant: variant) ?? $0 }
            }
            let results: [Verdict] = try await validator.check(objects, previous: earlier, namespace: namespace)
            return Dictionary(uniqueKeysWithValues: zip(needed.map(\.index), results.map(\.findings)))
        }
        var first: [Int: [Finding]] = try await check(variant: 0)
        for _ in 1..<Substitution.typeCount {
            guard first.count(where: { substitutions[$0]?.adapt(to: $1) == true }) > 0 else { break }
            first = try await check(variant: 0)
        }
        let second: [Int: [Finding]] = first.values.allSatisfy(\.isEmpty) ? [:] : try await check(variant: 1)
        let written: [Int: [Finding]] = variables.isEmpty ? [:] : try await check(variant: Substitution.withoutStandIns)
        for (index, substitution) in substitutions {
            let certain: [Finding] = substitution.certain(first[index] ?? [], others: second[index] ?? [])
            let doubts: [Finding] = substitution.doubts(
                about: written[index] ?? verdicts[index].findings, besides: certain)
            verdicts[index].findings = certain + doubts
            guard let earlier = previous[index] else { continue }
            verdicts[index].findings += substitution.updates(
                first[index] ?? [], others: second[index] ?? [], from: earlier)
        }
        return verdicts
    }

    /// Returns the objects at `indices`, and those that can decide about them.
    private static func needed(
        _ entries: [ManifestReader.Entry], _ verdicts: [Verdict], for indices: Set<Int>
    ) -> [(index: Int, manifest: Manifest)] {
        let objects = Set(indices.compactMap { verdicts[$0].identity })
        var kinds: Set<String> = SharedSetup.kinds(among: entries.compactMap(\.manifest))
        kinds.formUnion(["PriorityClass", "RuntimeClass", "ServiceAccount"])
        // Services compete for node ports.
        if objects.contains(where: { $0.kind == "Service" }) { kinds.insert("Service") }
        if objects.contains(where: \.isCustom) { kinds.insert("CustomResourceDefinition") }
        return entries.enumerated().compactMap { index, entry in
            entry.manifest.flatMap {
                kinds.contains($0.identity.kind) || objects.contains($0.identity) ? (index, $0) : nil
            }
        }
    }

    /// Decryption removes the key `sops`.
    static func withoutSOPS(_ manifest: Manifest) -> Manifest {
        guard manifest.outline?["sops"]?["mac"] != nil, var object = manifest.content else { return manifest }
        object["sops"] = nil
        var plain: Manifest = manifest
        plain.bytes = Value.map(object).json
        return plain
    }
}
