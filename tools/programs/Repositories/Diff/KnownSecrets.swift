import Encodings
import Manifests
import Wire

/// Collects the values that `diff` and `validate` must not print.
enum KnownSecrets {
    /// - Parameter others: Units that are rendered only for their Secrets.
    static func values(in repository: Repository, and others: [Unit] = []) -> [[UInt8]] {
        let units: [Unit] = repository.units + repository.outsideUnits + others
        var found: [[UInt8]] = repository.written.all(ofKind: "Secret").flatMap(data)
        var seen: Set<Path> = []
        for unit in units {
            found += unit.kustomizations.filter { seen.insert($0.file).inserted }.flatMap(generatorInputs)
            let own: [[UInt8]] = unit.manifests.flatMap(data)
            found += own
            guard !own.isEmpty, unit.isRendered else { continue }
            // A template can put a password into a URL or a configuration file.
            let texts: [String] = own.map { String(decoding: $0, as: UTF8.self) }.flatMap {
                [$0] + decodedWords(in: $0)
            }
            let chain: [Unit] = units.filter { unit.ancestors.contains($0.id) } + [unit]
            let parts: [String] = chain.flatMap { givenValues(of: $0, repository.renderer.permissions) }.filter {
                value in
                let forms: [String] = SecretMask.forms(of: value) + [Base64.encode(Array(value.utf8))]
                return texts.contains { text in forms.contains { text.contains($0) } }
            }
            found += parts.filter { !RemoteChart.isExact($0) }.map { Array($0.utf8) }
        }
        return found + Set(found).flatMap { settings(in: $0) }
    }

    /// Also renders the unchanged units that may put a part of the output into a Secret.
    static func values(in repository: Repository, printing output: String) async throws -> [[UInt8]] {
        var printed: [String: Bool] = [:]
        func isPrinted(_ value: String) -> Bool {
            if let known = printed[value] { return known }
            let forms: [String] = SecretMask.forms(of: value) + [Base64.encode(Array(value.utf8))]
            let isFound: Bool = !RemoteChart.isExact(value) && forms.contains { output.contains($0) }
            printed[value] = isFound
            return isFound
        }
        let suspects: [Unit] = (repository.units + repository.outsideUnits).filter { unit in
            guard !output.isEmpty, !unit.isAsApplied, !unit.isSelected || unit.isOutside, mayHaveSecret(unit) else {
                return false
            }
            return (givenValues(of: unit, repository.renderer.permissions) + patchValues(of: unit)).contains(
                where: isPrinted)
        }
        return values(in: repository, and: try await repository.renderer.rendered(suspects))
    }

    private static func mayHaveSecret(_ unit: Unit) -> Bool {
        if unit.isRemote { return !unit.isUnavailable }
        if unit.chart?.dependencies.isEmpty == false { return true }
        let files: [Path] = unit.chart?.directory.allFiles ?? unit.inputs + unit.kustomizations.map(\.file)
        return files.contains { $0.mentions("kind: Secret", "\"Secret\"", "'Secret'", "secretGenerator", "helmCharts") }
    }

    /// Returns the lines of the values in a unit's patches and `helmCharts`.
    private static func patchValues(of unit: Unit) -> [String] {
        let maps: [ValueMap] = unit.kustomizations.map(\.content) + (unit.deployment?.postRenderers ?? [])
        var texts: [String] = maps.flatMap {
            scalars(in: .map($0.keeping("patches patchesJson6902 patchesStrategicMerge helmCharts")))
        }
        let files: [Path] = unit.kustomizations.flatMap(\.references).filter { !$0.isResource && $0.path.isFile }.map(
            \.path)
        let documents: [[UInt8]] = texts.map { Array($0.utf8) } + files.compactMap { try? $0.read() }
        texts += documents.flatMap { (try? ConfigurationFile($0))?.documents ?? [] }.flatMap { scalars(in: $0.value) }
        return (texts + texts.flatMap(decodedWords)).flatMap { SecretMask.lines(of: Array($0.utf8)) }
    }

    /// Returns the texts in Base64, such as the `auth` of a pull secret.
    private static func decodedWords(in text: String) -> [String] {
        text.split { !$0.isLetter && !$0.isNumber && !"+/=".contains($0) }.compactMap { word in
            Base64.decode(String(word)).flatMap { String(validating: $0, as: UTF8.self) }
        }
    }

    /// Returns the passwords of URLs, and the values in YAML, JSON and `KEY=VALUE` lines, other than versions.
    private static func settings(in secret: [UInt8]) -> [[UInt8]] {
        var texts: [String] = ((try? ConfigurationFile(secret))?.maps ?? []).flatMap { scalars(in: .map($0)) }
        for line in SecretMask.lines(of: secret) {
            let value: Substring = line.drop { $0 != "=" }.dropFirst()
            texts.append(String(value.drop { " \"'".contains($0) }.dropLast { "\"'".contains($0) }))
        }
        let passwords: [[UInt8]] = SecretMask.passwordsOfURLs(in: secret).map { Array(secret[$0]) }
        return passwords + texts.filter { !RemoteChart.isExact($0) }.map { Array($0.utf8) }
    }

    private static func data(of manifest: Manifest) -> [[UInt8]] {
        guard manifest.identity.kind.lowercased() == "secret", let secret = manifest.content else { return [] }
        let decoded: [[UInt8]] = secret.map("data").entries.compactMap(\.value.scalarText).map { text in
            Base64.decode(text.filter { !$0.isWhitespace }) ?? Array(text.utf8)
        }
        return decoded + secret.map("stringData").entries.compactMap(\.value.scalarText).map { Array($0.utf8) }
    }

    /// An unchanged kustomization is not rendered. A file that cannot be read gives no Secret.
    private static func generatorInputs(of kustomization: Kustomization) -> [[UInt8]] {
        func value(_ pair: String) -> String { String(pair.split(separator: "=", maxSplits: 1).last ?? "") }
        func content(_ name: String) -> [UInt8] {
            let file: Path = kustomization.directory.appending(name)
            return kustomization.inputs.contains(file) && file.isFile ? (try? file.read()) ?? [] : []
        }
        return kustomization.content.maps("secretGenerator").flatMap { generator -> [[UInt8]] in
            let lines: [String] = (generator.texts("envs") + [generator.text("env")]).flatMap { content($0).textLines }
            let pairs: [String] = generator.texts("literals") + lines.filter { !$0.hasPrefix("#") }
            let unquoted: [[UInt8]] = pairs.map { pair in
                Array(value(pair).drop { "\"'".contains($0) }.dropLast { "\"'".contains($0) }.utf8)
            }
            return unquoted + generator.texts("files").map { content(value($0)) }
        }
    }

    /// Returns the lines of the values and variables that a unit is rendered with.
    private static func givenValues(of unit: Unit, _ permissions: Permissions) -> [String] {
        var texts: [String] = unit.deployment?.variables?.values.map(\.value) ?? []
        if let release = unit.release {
            let files: [Path] = (release.values + [unit.chart?.valuesFile].compactMap { $0 }).filter {
                $0.isFile && permissions.permitsReading($0)
            }
            for bytes in release.inlineValues + files.compactMap({ try? $0.read() }) {
                texts += ((try? ConfigurationFile(bytes))?.maps ?? []).flatMap { scalars(in: .map($0)) }
            }
            for parameter in release.parameters {
                switch parameter {
                case .typed(_, let text), .string(_, let text), .literal(_, let text): texts.append(text)
                case .file: break
                }
            }
        }
        return texts.flatMap { SecretMask.lines(of: Array($0.utf8)) }
    }

    private static func scalars(in value: Value) -> [String] {
        switch value {
        case .list(let list): list.flatMap(scalars)
        case .map(let map): map.entries.flatMap { scalars(in: $0.value) }
        default: value.scalarText.map { [$0] } ?? []
        }
    }
}
