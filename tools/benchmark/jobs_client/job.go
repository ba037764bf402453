package main

import (
	"fmt"
	"math/rand"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	quantity "k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// newJob returns a Job of about 2 KB with its own name, labels, arguments and variables. Unless the Jobs are similar, it
// also has its own requests and number of variables.
func newJob(number int) *batchv1.Job {
	labels := map[string]string{"app": "render", "run": "nightly", "task": fmt.Sprint("t", number), "team": "lighting"}
	settings := &corev1.ConfigMapVolumeSource{LocalObjectReference: corev1.LocalObjectReference{Name: "settings"}}
	pod := corev1.PodSpec{
		RestartPolicy: "Never", NodeSelector: map[string]string{"pool": "batch"},
		Containers:  []corev1.Container{newContainer(number)},
		Tolerations: []corev1.Toleration{{Key: "batch", Operator: "Exists"}},
		Volumes: []corev1.Volume{
			{Name: "scratch", VolumeSource: corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{}}},
			{Name: "settings", VolumeSource: corev1.VolumeSource{ConfigMap: settings}},
		},
	}
	retries, keepSeconds := int32(2), int32(3600)
	return &batchv1.Job{
		TypeMeta: metav1.TypeMeta{APIVersion: "batch/v1", Kind: "Job"},
		ObjectMeta: metav1.ObjectMeta{
			Name: fmt.Sprint("task-", number), Namespace: *namespace, Labels: labels,
			Annotations: map[string]string{"example.com/url": fmt.Sprint("https://example.com/tasks/", number)},
		},
		Spec: batchv1.JobSpec{
			BackoffLimit: &retries, TTLSecondsAfterFinished: &keepSeconds,
			Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: labels}, Spec: pod},
		},
	}
}

func newContainer(number int) corev1.Container {
	random := rand.New(rand.NewSource(int64(number)))
	cpu, memory, variables := 500, 1024, 12
	if !*areSimilar {
		cpu, memory, variables = 100+random.Intn(40)*100, 256+random.Intn(64)*128, 8+random.Intn(9)
	}
	amounts := corev1.ResourceList{
		"cpu": quantity.MustParse(fmt.Sprint(cpu, "m")), "memory": quantity.MustParse(fmt.Sprint(memory, "Mi")),
	}
	container := corev1.Container{
		Name: "main", Image: "example.com/render:1.2.3",
		Args:      []string{"--frame", fmt.Sprint(number), "--out", fmt.Sprint("/scratch/", number)},
		Resources: corev1.ResourceRequirements{Requests: amounts, Limits: amounts},
		VolumeMounts: []corev1.VolumeMount{
			{Name: "scratch", MountPath: "/scratch"}, {Name: "settings", MountPath: "/etc/settings"},
		},
	}
	for index := range variables {
		value := fmt.Sprintf("s3://bucket/run-%d/part-%d", number, random.Intn(1e6))
		container.Env = append(container.Env, corev1.EnvVar{Name: fmt.Sprint("SETTING_", index), Value: value})
	}
	if *isRestricted {
		yes, no := true, false
		container.SecurityContext = &corev1.SecurityContext{
			RunAsNonRoot: &yes, AllowPrivilegeEscalation: &no,
			Capabilities:   &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}},
			SeccompProfile: &corev1.SeccompProfile{Type: "RuntimeDefault"},
		}
	}
	return container
}
