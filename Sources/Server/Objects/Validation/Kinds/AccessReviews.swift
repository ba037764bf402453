internal import Kubernetes
internal import Wire

/// Questions about access.
enum AccessReviewRules {
    static let kinds = [
        KindRules(AuthorizationV1.SubjectAccessReview.self) { review in
            review.checks = [
                checks(
                    AuthorizationV1.SubjectAccessReview.self,
                    .rule { (review: AuthorizationV1.SubjectAccessReview, errors) in
                        asked(review.spec, &errors)
                    })
            ]
        },
        KindRules(AuthorizationV1.LocalSubjectAccessReview.self) { review in
            review.checks = [
                checks(AuthorizationV1.LocalSubjectAccessReview.self, .rule(localReview))
            ]
        },
        KindRules(AuthorizationV1.SelfSubjectAccessReview.self) { review in
            review.checks = [
                checks(
                    AuthorizationV1.SelfSubjectAccessReview.self,
                    .rule { (review: AuthorizationV1.SelfSubjectAccessReview, errors) in
                        oneQuestion(
                            review.spec.resourceAttributes != nil,
                            review.spec.nonResourceAttributes != nil, &errors)
                    })
            ]
        },
    ]

    private static func asked(
        _ spec: AuthorizationV1.SubjectAccessReviewSpec, _ errors: inout ErrorCollector
    ) {
        oneQuestion(
            spec.resourceAttributes != nil, spec.nonResourceAttributes != nil, &errors)
        if spec.user.isEmpty, spec.groups.isEmpty {
            errors.invalid("spec.user", "", "at least one of user or group must be specified")
        }
    }

    private static func oneQuestion(
        _ hasResource: Bool, _ hasURL: Bool, _ errors: inout ErrorCollector
    ) {
        if hasResource, hasURL {
            errors.invalid(
                "spec.nonResourceAttributes", JSONValue(nil as Value?),
                "cannot be specified in combination with resourceAttributes")
        } else if !hasResource, !hasURL {
            errors.invalid(
                "spec.resourceAttributes", JSONValue(nil as Value?),
                "exactly one of "
                    + "nonResourceAttributes or resourceAttributes must be specified")
        }
    }

    @Sendable private static func localReview(
        _ review: AuthorizationV1.LocalSubjectAccessReview, _ errors: inout ErrorCollector
    ) {
        asked(review.spec, &errors)
        if review.spec.nonResourceAttributes != nil {
            errors.invalid(
                "spec.nonResourceAttributes", JSONValue(nil as Value?),
                "disallowed on this kind of request")
        }
        let namespace = review.spec.resourceAttributes?.namespace ?? review.metadata.namespace
        if namespace != review.metadata.namespace {
            errors.invalid(
                "spec.resourceAttributes.namespace", namespace,
                "must match metadata.namespace")
        }
    }
}
