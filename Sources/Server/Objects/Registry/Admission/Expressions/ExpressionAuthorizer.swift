import APIErrors
import Authentication
import Authorization
import CEL
import Kubernetes
import Wire

extension AdmissionRequest {
    /// Sets `authorizer` and `authorizer.requestResource`, which ask about the rights of users.
    func addAuthorizers(to values: inout [String: CELValue]) {
        let (registry, caller) = (registry, operation.caller)
        let decide: AuthorizationQuestion.Decide = { subject in
            let asked = Attributes(subject, by: caller)
            let verdict = registry.authorizer.verdict(on: asked, under: registry.policy.current)
            return AuthorizationDecision(isAllowed: verdict.decision == .allow, reason: verdict.reason)
        }
        var own = AuthorizationQuestion.Subject()
        own.group = operation.servedType.group
        own.resource = operation.resource.name
        own.subresource = shownSubresource
        own.namespace = isOfNamespace ? object.metadata.name : namespace
        own.name = operation.name ?? object.metadata.name
        values["authorizer"] = .authorization(AuthorizationQuestion(decide))
        values["authorizer.requestResource"] = .authorization(AuthorizationQuestion(resource: own, decide))
    }
}

extension Attributes {
    fileprivate init(_ subject: AuthorizationQuestion.Subject, by caller: UserInfo) {
        let user = subject.account.map { UserInfo.serviceAccount(namespace: $0.namespace, name: $0.name) } ?? caller
        guard subject.path.isEmpty else {
            self.init(user: user, verb: subject.verb, path: subject.path)
            return
        }
        self.init(
            user: user, verb: subject.verb, apiGroup: subject.group, apiVersion: "*", resource: subject.resource,
            subresource: subject.subresource, namespace: subject.namespace, name: subject.name)
        guard !subject.fieldSelector.isEmpty else { return }
        // Without a valid selector, the question is about all objects.
        do throws(SelectorError) {
            fieldRequirements = try FieldSelector(parsing: subject.fieldSelector).requirements
        } catch { fieldRequirements = [] }
    }
}
