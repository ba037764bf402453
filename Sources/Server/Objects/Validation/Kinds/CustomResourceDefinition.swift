internal import Kubernetes
internal import Wire

enum CustomResourceDefinitionRules {
    static let kinds = [
        KindRules(ApiextensionsV1.CustomResourceDefinition.self) { definition in
            definition.traits = .updateNamesVersion
            definition.generation = .changes()
            definition.defaults = DefinitionRules.defaults
            definition.prepareForCreate = DefinitionRules.prepareForCreate
            definition.prepareForUpdate = DefinitionRules.prepareForUpdate
            definition.checkCreate = { new, errors in DefinitionRules.check(new, old: nil, &errors) }
            definition.checkUpdate = { new, old, _, errors in DefinitionRules.check(new, old: old, &errors) }
            definition.checkStatus = { new, old, errors in
                // The cleanup of a definition that exceeds the budget still has to write its conditions.
                let hasSameNames: Bool = new.status.acceptedNames == old.status.acceptedNames
                guard hasSameNames || DefinitionRules.spendForServing(new) else { return }
                errors.at("status.acceptedNames") { DefinitionNames.check(new.status.acceptedNames, &$0) }
            }
            definition.warnings = FormatWarnings.definition
        }
    ]
}
