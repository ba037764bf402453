import APIErrors
import Kubernetes
import Validation
import Wire

/// Adds the not-ready taint to a new node, so that no pod is scheduled there before the node reports its status.
struct TaintNodesByCondition: MutatingPlugin {
    func handles(_ type: MessageType) -> Bool { type === CoreV1.Node.messageType }

    func mutate(_ request: inout AdmissionRequest) throws(APIError) {
        if request.isCreation { ObjectAdmission.addNotReadyTaint(to: &request.object) }
    }
}
