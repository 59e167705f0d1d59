using Orchestrator.Client.Stacks;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Kubernetes.Translation;

internal static class NamespaceTranslation
{
    public static NamespacePlan Plan(ObjectSet set, PersistentVolumes volumes)
    {
        var files = new KeyFiles(set);
        var backups = new ClaimBackups(set, files);
        var claims = new VolumeClaims(set, volumes, backups);
        AddWorkloads(set);
        foreach (var workload in set.Workloads)
        {
            PodTranslation.Apply(workload, set, files, claims);
            PodPlacement.Apply(workload, set);
            WorkloadModes.Apply(workload, set);
        }
        claims.ReportUnused();
        var services = set.All("Service").Select(service => new ServiceTranslation(service, set)).ToArray();
        new IngressRoutes(set, services, files).Apply();
        new NodePorts().Publish(set, services);
        AllowLists.Apply(set);
        DisruptionBudgets.Apply(set);
        PodAutoscalers.Apply(set);

        var users = set.Workloads.Where(workload => !workload.UsesHostNetwork).Select(workload => workload.Source)
            .Concat(set.All("Service"));
        var network = new NetworkCreateDto { Name = ObjectSet.Network, Driver = "overlay" };
        var stack = new StackPlan
        {
            Name = set.Stack,
            Services = [.. set.Workloads.Select(workload => workload.ToService(set))],
            ServiceNames = [.. services.Select(service => service.Planned)],
            Networks = users.FirstOrDefault() is { } user
                ? [new() { Name = network.Name, Spec = network, Location = $"{user.Root.Location}", Shared = true }]
                : [],
            Secrets = files.Planned(KeyFiles.Secret),
            Configs = files.Planned(KeyFiles.ConfigMap),
            Backups = backups.Planned,
            Warnings = [],
        };
        var definition = set.Find("Namespace", set.Namespace);
        const string Enforce = "pod-security.kubernetes.io/enforce";
        if (definition?.Labels.GetValueOrDefault(Enforce) is not (null or "privileged"))
            definition.Root["metadata"]["labels"][Enforce].Error("is not supported: the roles of users limit host "
                + "access instead. Remove the label");
        return new NamespacePlan(set.Namespace, stack)
        {
            IsDefined = definition is not null, Quota = ResourceQuotas.Of(set), Hooks = HookTranslation.Of(set),
        };
    }

    private static void AddWorkloads(ObjectSet set)
    {
        var owners = new Dictionary<string, KubernetesObject>(StringComparer.Ordinal);
        foreach (var source in AppliedLabels.WorkloadKinds.SelectMany(set.All))
        {
            // An export of a live cluster also has the ReplicaSets, Pods and Jobs that its workloads created.
            if (source.Root["metadata"]["ownerReferences"].Items
                .Any(owner => AppliedLabels.WorkloadKinds.Contains(owner["kind"].Text ?? "")))
            {
                source.Root.Skip("is not deployed, because its owner creates it");
                continue;
            }
            var name = ObjectNames.OfService(set.Prefixed(source.Name));
            // In incremental mode, an object applied earlier must keep its service name, so a conflict is an error.
            if (owners.ContainsKey(name) && !set.IsIncremental)
                name = ObjectNames.OfService(set.Prefixed($"{source.Name}-{source.Kind.ToLowerInvariant()}"));
            if (owners.TryAdd(name, source))
                set.Workloads.Add(new Workload(source, name));
            else
                source.Root.Error($"{owners[name].Kind} {owners[name].Name} needs the same service name: rename one");
        }
    }
}
