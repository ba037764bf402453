module martlet.dev/bulk

go 1.23.0

require (
	google.golang.org/protobuf v1.36.5
	k8s.io/api v0.32.3
	k8s.io/apimachinery v0.32.3
	k8s.io/client-go v0.32.3
)
