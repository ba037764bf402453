import APIErrors
import Kubernetes
import Wire

/// Sets the cluster's default ingress class on new ingresses without a class, if there is one.
struct DefaultIngressClass: MutatingPlugin {
    func handles(_ type: MessageType) -> Bool { type === NetworkingV1.Ingress.messageType }

    func mutate(_ request: inout AdmissionRequest) throws(APIError) {
        guard request.isCreation, var ingress = NetworkingV1.Ingress(request.object),
            ingress.spec.ingressClassName == nil,
            ingress.metadata.annotations["kubernetes.io/ingress.class"] == nil,
            let chosen = try request.registry.all(NetworkingV1.IngressClass.self)
                .defaultClass(marked: DefaultClassMark.ingress)
        else { return }
        ingress.spec.ingressClassName = chosen.metadata.name
        request.object = ingress.tree
    }
}
