package bulk

// prerequisite is a kind whose objects decide whether other objects are admitted, and how. The server has the same list.
type prerequisite struct {
	group, resource, kind string
	// It concerns only the objects of its namespace.
	isNamespaced bool
	// It also applies to objects that do not refer to it, as a LimitRange or a default class does.
	isRule bool
}

const (
	rbacGroup      = "rbac.authorization.k8s.io"
	admissionGroup = "admissionregistration.k8s.io"
)

var prerequisites = []prerequisite{
	{resource: "namespaces", kind: "Namespace"},
	{resource: "nodes", kind: "Node"},
	{resource: "serviceaccounts", kind: "ServiceAccount", isNamespaced: true},
	{group: "apiextensions.k8s.io", resource: "customresourcedefinitions", kind: definitionKind},
	{group: "node.k8s.io", resource: "runtimeclasses", kind: "RuntimeClass"},
	{group: "scheduling.k8s.io", resource: "workloads", kind: "Workload", isNamespaced: true},
	{group: rbacGroup, resource: "clusterroles", kind: "ClusterRole"},
	{group: rbacGroup, resource: "clusterrolebindings", kind: "ClusterRoleBinding"},
	{group: rbacGroup, resource: "roles", kind: "Role", isNamespaced: true},
	{group: rbacGroup, resource: "rolebindings", kind: "RoleBinding", isNamespaced: true},
	{resource: "limitranges", kind: "LimitRange", isNamespaced: true, isRule: true},
	{resource: "resourcequotas", kind: "ResourceQuota", isNamespaced: true, isRule: true},
	{group: "networking.k8s.io", resource: "ingressclasses", kind: "IngressClass", isRule: true},
	{group: "scheduling.k8s.io", resource: "priorityclasses", kind: "PriorityClass", isRule: true},
	{group: "storage.k8s.io", resource: "storageclasses", kind: "StorageClass", isRule: true},
	{group: admissionGroup, resource: "mutatingadmissionpolicies", kind: "MutatingAdmissionPolicy", isRule: true},
	{group: admissionGroup, resource: "mutatingadmissionpolicybindings", kind: "MutatingAdmissionPolicyBinding", isRule: true},
	{group: admissionGroup, resource: "mutatingwebhookconfigurations", kind: "MutatingWebhookConfiguration", isRule: true},
	{group: admissionGroup, resource: "validatingadmissionpolicies", kind: "ValidatingAdmissionPolicy", isRule: true},
	{group: admissionGroup, resource: "validatingadmissionpolicybindings", kind: "ValidatingAdmissionPolicyBinding", isRule: true},
	{group: admissionGroup, resource: "validatingwebhookconfigurations", kind: "ValidatingWebhookConfiguration", isRule: true},
}

// findPrerequisite returns nil for a kind or resource that admission does not read.
func findPrerequisite(group, kindOrResource string) *prerequisite {
	for index := range prerequisites {
		if p := &prerequisites[index]; p.group == group && (p.kind == kindOrResource || p.resource == kindOrResource) {
			return p
		}
	}
	return nil
}

// order decides which operations wait, so that admission sees the prerequisites that it would see one operation at a
// time. The operations of the cluster form stages, which run one after the other. So do those of each namespace within a
// stage.
type order struct {
	// The first one is running.
	stages []*stage
}

type stage struct {
	// Nil for operations on other kinds.
	prerequisite    *prerequisite
	unfinishedCount int
	waiting         []*entry
	namespaces      map[string]*order
}

// add raises the awaitedCount of an operation for each stage that it waits for.
//
// With mayGoAhead, it may join waiting operations of its kind, ahead of the operations on other kinds that follow those.
// That keeps pairs of a service account and its pod from taking turns.
func (o *order) add(next *entry, namespace string, mayGoAhead bool) {
	role := next.role()
	if role != nil && !role.isNamespaced {
		o.join(next, role, mayGoAhead)
		return
	}
	joined := o.join(next, nil, false)
	if joined.namespaces == nil {
		joined.namespaces = map[string]*order{}
	}
	if joined.namespaces[namespace] == nil {
		joined.namespaces[namespace] = &order{}
	}
	joined.namespaces[namespace].join(next, role, mayGoAhead)
}

// finish ends a running operation, and returns those that have waited for its stage.
func (o *order) finish(finished *entry, namespace string) []*entry {
	if role := finished.role(); role != nil && !role.isNamespaced {
		return o.leave()
	}
	namespaces := o.stages[0].namespaces
	released := namespaces[namespace].leave()
	if len(namespaces[namespace].stages) == 0 {
		delete(namespaces, namespace)
	}
	return append(released, o.leave()...)
}

func (o *order) join(next *entry, role *prerequisite, mayGoAhead bool) *stage {
	index := len(o.stages) - 1
	mayShare := index >= 0 && (role == nil || !role.isRule)
	switch {
	case mayShare && o.stages[index].prerequisite == role:
	case mayShare && mayGoAhead && index >= 2 && o.stages[index].prerequisite == nil &&
		o.stages[index-1].prerequisite == role:
		index--
	default:
		o.stages = append(o.stages, &stage{prerequisite: role})
		index++
	}
	joined := o.stages[index]
	joined.unfinishedCount++
	if index > 0 {
		joined.waiting = append(joined.waiting, next)
		next.awaitedCount++
	}
	return joined
}

func (o *order) leave() (released []*entry) {
	if o.stages[0].unfinishedCount--; o.stages[0].unfinishedCount > 0 {
		return nil
	}
	o.stages[0] = nil
	if o.stages = o.stages[1:]; len(o.stages) > 0 {
		released, o.stages[0].waiting = o.stages[0].waiting, nil
	}
	return released
}
