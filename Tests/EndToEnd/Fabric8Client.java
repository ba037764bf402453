import io.fabric8.kubernetes.api.model.ConfigMap;
import io.fabric8.kubernetes.api.model.ConfigMapBuilder;
import io.fabric8.kubernetes.client.Config;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientBuilder;
import java.io.File;
import java.util.concurrent.CompletableFuture;

/** With each kubeconfig among its arguments, applies a ConfigMap and prints what an informer sees of it. */
public class Fabric8Client {
    public static void main(String[] paths) throws Exception {
        for (String path : paths) {
            File file = new File(path);
            Config config = Config.fromKubeconfig(file);
            config.setConnectionTimeout(300_000);
            config.setRequestTimeout(300_000);
            try (KubernetesClient client = new KubernetesClientBuilder().withConfig(config).build()) {
                ConfigMap map = new ConfigMapBuilder()
                    .withNewMetadata().withNamespace("default").withName(file.getName()).endMetadata()
                    .addToData("key", file.getName()).build();
                var resource = client.resource(map);
                CompletableFuture<String> seen = resource.informOnCondition(found -> !found.isEmpty())
                    .thenApply(found -> found.get(0).getData().get("key"));
                resource.serverSideApply();
                System.out.println(seen.get());
            }
        }
    }
}
