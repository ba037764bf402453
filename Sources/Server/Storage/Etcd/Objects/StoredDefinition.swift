import Kubernetes
import Wire

// kube-apiserver stores definitions in the version v1beta1, where all that the versions have in common stands once.
//
// Source: conversion.go in pkg/apis/apiextensions/v1 of apiextensions-apiserver.

extension ApiextensionsV1.CustomResourceDefinition {
    init(_ stored: ApiextensionsV1beta1.CustomResourceDefinition) {
        let old = stored.spec
        self.init {
            $0.metadata = stored.metadata
            $0.status = stored.status
            $0.spec.group = old.group
            $0.spec.names = old.names
            $0.spec.scope = old.scope
            $0.spec.preserveUnknownFields = old.preserveUnknownFields ?? false
            $0.spec.conversion = old.conversion.map { conversion in
                .init {
                    $0.strategy = conversion.strategy
                    guard conversion.webhookClientConfig != nil || !conversion.conversionReviewVersions.isEmpty else {
                        return
                    }
                    $0.webhook = .init {
                        $0.clientConfig = conversion.webhookClientConfig
                        $0.conversionReviewVersions = conversion.conversionReviewVersions
                    }
                }
            }
            let versions =
                old.versions.isEmpty && !old.version.isEmpty
                ? [.init { ($0.name, $0.served, $0.storage) = (old.version, true, true) }] : old.versions
            $0.spec.versions = versions.map { version in
                .init {
                    ($0.name, $0.served, $0.storage) = (version.name, version.served, version.storage)
                    ($0.deprecated, $0.deprecationWarning) = (version.deprecated, version.deprecationWarning)
                    $0.schema = old.validation ?? version.schema
                    $0.subresources = old.subresources ?? version.subresources
                    let columns = old.additionalPrinterColumns
                    $0.additionalPrinterColumns = (columns.isEmpty ? version.additionalPrinterColumns : columns)
                        .map { .init($0) }
                    $0.selectableFields = old.selectableFields.isEmpty ? version.selectableFields : old.selectableFields
                }
            }
        }
    }
}

extension ApiextensionsV1beta1.CustomResourceDefinition {
    init(_ served: ApiextensionsV1.CustomResourceDefinition) {
        let new = served.spec
        self.init {
            $0.metadata = served.metadata
            $0.status = served.status
            $0.spec.group = new.group
            $0.spec.names = new.names
            $0.spec.scope = new.scope
            $0.spec.preserveUnknownFields = new.preserveUnknownFields
            $0.spec.conversion = new.conversion.map { conversion in
                .init {
                    $0.strategy = conversion.strategy
                    $0.webhookClientConfig = conversion.webhook?.clientConfig
                    $0.conversionReviewVersions = conversion.webhook?.conversionReviewVersions ?? []
                }
            }
            guard let first = new.versions.first else { return }
            $0.spec.version = first.name
            /// Whether all versions have the same in a field, which then is not repeated.
            func isCommon(_ hasSame: (ApiextensionsV1.CustomResourceDefinitionVersion) -> Bool) -> Bool {
                new.versions.allSatisfy(hasSame)
            }
            let hasCommonSchema = isCommon { $0.schema == first.schema }
            let hasCommonSubresources = isCommon { $0.subresources == first.subresources }
            let hasCommonColumns = isCommon { $0.additionalPrinterColumns == first.additionalPrinterColumns }
            let hasCommonFields = isCommon { $0.selectableFields == first.selectableFields }
            if hasCommonSchema { $0.spec.validation = first.schema }
            if hasCommonSubresources { $0.spec.subresources = first.subresources }
            if hasCommonColumns { $0.spec.additionalPrinterColumns = first.additionalPrinterColumns.map { .init($0) } }
            if hasCommonFields { $0.spec.selectableFields = first.selectableFields }
            $0.spec.versions = new.versions.map { version in
                .init {
                    ($0.name, $0.served, $0.storage) = (version.name, version.served, version.storage)
                    ($0.deprecated, $0.deprecationWarning) = (version.deprecated, version.deprecationWarning)
                    if !hasCommonSchema { $0.schema = version.schema }
                    if !hasCommonSubresources { $0.subresources = version.subresources }
                    if !hasCommonColumns {
                        $0.additionalPrinterColumns = version.additionalPrinterColumns.map { .init($0) }
                    }
                    if !hasCommonFields { $0.selectableFields = version.selectableFields }
                }
            }
        }
    }
}

extension ApiextensionsV1.CustomResourceColumnDefinition {
    fileprivate init(_ column: ApiextensionsV1beta1.CustomResourceColumnDefinition) {
        self.init {
            ($0.name, $0.type, $0.format) = (column.name, column.type, column.format)
            ($0.description, $0.priority, $0.jsonPath) = (column.description, column.priority, column.jSONPath)
        }
    }
}

extension ApiextensionsV1beta1.CustomResourceColumnDefinition {
    fileprivate init(_ column: ApiextensionsV1.CustomResourceColumnDefinition) {
        self.init {
            ($0.name, $0.type, $0.format) = (column.name, column.type, column.format)
            ($0.description, $0.priority, $0.jSONPath) = (column.description, column.priority, column.jsonPath)
        }
    }
}
