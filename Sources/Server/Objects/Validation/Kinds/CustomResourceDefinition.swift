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
            definition.checkStatus = { new, _, errors in
                errors.at("status.acceptedNames") { DefinitionNames.check(new.status.acceptedNames, &$0) }
            }
            definition.warnings = FormatWarnings.definition
        }
    ]
}
