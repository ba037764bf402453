# Flags that installers and hardening guides add to, or write differently from, the flags of kubeadm in machine.py.
# DIR is the node's directory, and CA is a certificate in it whose key is KEY.
kubespray:
  kube-apiserver: >-
    --anonymous-auth=True --apiserver-count=3 --default-not-ready-toleration-seconds=300 --default-unreachable-toleration-seconds=300
    --enable-aggregator-routing=False --endpoint-reconciler-type=lease --etcd-compaction-interval=5m0s --event-ttl=1h0m0s
    --profiling=False --request-timeout=1m0s --service-account-lookup=True --service-node-port-range=30000-32767 --storage-backend=etcd3
  kube-controller-manager: >-
    --configure-cloud-routes=false --flex-volume-plugin-dir=/usr/libexec/kubernetes/kubelet-plugins/volume/exec
    --leader-elect-lease-duration=15s --leader-elect-renew-deadline=10s --node-cidr-mask-size-ipv4=24 --node-monitor-grace-period=40s
    --node-monitor-period=5s --profiling=False --terminated-pod-gc-threshold=12500
  kube-scheduler: --profiling=False
kops:
  kube-apiserver: >-
    --anonymous-auth=false --api-audiences=kubernetes.svc.default --apiserver-count=1 --etcd-servers-overrides=/events#https://127.0.0.1:4002
    --service-account-jwks-uri=https://api.internal.example.com/openid/v1/jwks --storage-backend=etcd3 --v=2
    --enable-admission-plugins=DefaultStorageClass,DefaultTolerationSeconds,LimitRanger,MutatingAdmissionWebhook,NamespaceLifecycle
  kube-controller-manager: >-
    --attach-detach-reconcile-sync-period=1m0s --cloud-provider=external --configure-cloud-routes=false
    --flex-volume-plugin-dir=/usr/libexec/kubernetes/kubelet-plugins/volume/exec/ --tls-cert-file=CA --tls-private-key-file=KEY --v=2
  kube-scheduler: --tls-cert-file=CA --tls-private-key-file=KEY --v=2
rke2:
  kube-apiserver: >-
    --anonymous-auth=false --api-audiences=https://kubernetes.default.svc.cluster.local,rke2 --enable-aggregator-routing=true
    --egress-selector-config-file=DIR/connect.json --encryption-provider-config-automatic-reload=false --profiling=false --storage-backend=etcd3
    --tls-cipher-suites=TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384,TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305
  kube-controller-manager: >-
    --permit-port-sharing=true --flex-volume-plugin-dir=/var/lib/kubelet/volumeplugins --terminated-pod-gc-threshold=1000
    --cluster-signing-kube-apiserver-client-cert-file=CA --cluster-signing-kube-apiserver-client-key-file=KEY
    --cluster-signing-kubelet-client-cert-file=CA --cluster-signing-kubelet-client-key-file=KEY
    --cluster-signing-kubelet-serving-cert-file=CA --cluster-signing-kubelet-serving-key-file=KEY
    --cluster-signing-legacy-unknown-cert-file=CA --cluster-signing-legacy-unknown-key-file=KEY
    --configure-cloud-routes=false --controllers=*,tokencleaner,-service,-route,-cloud-node-lifecycle --profiling=false
  kube-scheduler: --permit-port-sharing=true --profiling=false
talos:
  kube-apiserver: --anonymous-auth=false --profiling=false --tls-min-version=VersionTLS13
  kube-controller-manager: >-
    --configure-cloud-routes=false --controllers=*,tokencleaner --node-cidr-mask-size-ipv4=24 --profiling=false
    --tls-min-version=VersionTLS13 --use-service-account-credentials
  kube-scheduler: --authentication-tolerate-lookup-failure=false --profiling=false --tls-min-version=VersionTLS13
k0s:
  kube-apiserver: >-
    --anonymous-auth=false --endpoint-reconciler-type=none --profiling=false --shutdown-watch-termination-grace-period=5s
    --egress-selector-config-file=DIR/konnectivity.json --tls-min-version=VersionTLS12 --feature-gates= --v=1
  kube-controller-manager: --node-cidr-mask-size=24 --profiling=false --terminated-pod-gc-threshold=12500 --feature-gates= --v=1
  kube-scheduler: --profiling=false --feature-gates= --v=1
cis:
  kube-apiserver: >-
    --enable-admission-plugins=EventRateLimit,AlwaysPullImages,DenyServiceExternalIPs --admission-control-config-file=DIR/admission.json
    --profiling=false --request-timeout=300s --service-account-lookup=true --service-account-extend-token-expiration=false
    --kubelet-certificate-authority=CA --shutdown-delay-duration=0s
  kube-controller-manager: --feature-gates=RotateKubeletServerCertificate=true --profiling=false --terminated-pod-gc-threshold=10
  kube-scheduler: --profiling=false
kind:
  kube-apiserver: --runtime-config= --feature-gates=
  kube-controller-manager: --enable-hostpath-provisioner=true --cluster-name=kind
  kube-scheduler: --feature-gates=
kamaji:
  kube-apiserver: >-
    --etcd-compaction-interval=0 --etcd-prefix=/default_tenant --kubelet-preferred-address-types=Hostname,InternalIP,ExternalIP
    --egress-selector-config-file=DIR/konnectivity.json
    --enable-admission-plugins=CertificateApproval,CertificateSigning,CertificateSubjectRestriction,DefaultIngressClass,DefaultStorageClass
    --enable-admission-plugins=DefaultTolerationSeconds,LimitRanger,MutatingAdmissionWebhook,NamespaceLifecycle,PersistentVolumeClaimResize
    --enable-admission-plugins=Priority,ResourceQuota,RuntimeClass,ServiceAccount,StorageObjectInUseProtection,TaintNodesByCondition
    --enable-admission-plugins=ValidatingAdmissionWebhook
  kube-controller-manager: --cluster-name=tenant
  kube-scheduler: --leader-elect=true
